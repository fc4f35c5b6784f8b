import { labelOf, type Row, rowOf } from '../../../lib/core/hold/row/rows.ts';
import { type HoldSpec, Holds } from '../../../lib/core/holdable/holds.ts';
import type { LocalQueue } from '../../../lib/core/holdable/local-queue.ts';
import { Invocations } from '../../../lib/core/lambda/invocations.ts';
import { TableClient } from '../../../lib/core/request/client.ts';
import { createRuntime } from '../../../lib/core/runtime/runtime.ts';
import type { ItemAddress } from '../../../lib/core/table/engine.ts';
import { Holdfast } from '../../../lib/index.ts';
import { SeededRandom } from '../../../lib/testing/index.ts';
import type { Library } from '../../mutation/load.ts';
import { Process, type ProcessOptions, type ProcessParts } from '../stage/simulated-process.ts';
import { Stage } from '../stage/stage.ts';

export const LEASE_MS = 6_000;

type Holding = Pick<Library, 'Holdfast' | 'Holds' | 'TableClient' | 'createRuntime'>;

/** A process that also has holds of its own, below the public classes and with a short lease. */
export class HoldProcess extends Process {
  readonly holds: Holds;

  constructor(library: Holding, parts: ProcessParts) {
    super({ ...parts, random: new SeededRandom(`the instance of ${parts.label}`) });
    const { label, clock, engine } = this;
    const client = new library.TableClient({
      engine,
      table: 'memory',
      namespace: 'default',
      label,
      clock,
      random: new SeededRandom(label),
      requestTimeoutMs: 1_000,
      scopes: new Invocations(clock),
    });
    const renews = parts.mode !== 'lambda';
    this.holds = new library.Holds(
      library.createRuntime({
        client,
        defaultLeaseMs: () => LEASE_MS,
        closeTimeoutMs: 10_000,
        renews,
      }),
    );
  }

  /** The local queue for a lock, or for something else. */
  queue(spec: Partial<HoldSpec> = {}): LocalQueue {
    return this.holds.queue({ kind: 'lock', name: 'it', units: 1, limit: 1, ...spec });
  }
}

/** A stage that shows the rows of locks. */
export class HoldStage extends Stage {
  readonly #library: Holding;

  constructor(library: Holding = { Holdfast, Holds, TableClient, createRuntime }) {
    super(library);
    this.#library = library;
  }

  override process(label: string, options: ProcessOptions = {}): HoldProcess {
    return new HoldProcess(this.#library, this.prepare(label, options));
  }

  get address(): ItemAddress {
    return this.addressOf('lock', 'it');
  }

  addressOf(kind: string, name: string): ItemAddress {
    return {
      table: 'memory',
      key: { pk: { S: `default#${kind}#${name}` }, sk: { S: `hold#${kind}` } },
    };
  }

  row(name = 'it'): Row {
    return rowOf(this.tables.peek(this.addressOf('lock', name)) ?? {});
  }

  /** Labels of the holders of a lock. */
  holders(name = 'it'): readonly string[] {
    const item = this.tables.peek(this.addressOf('lock', name));
    return item === undefined ? [] : rowOf(item).holders.map(({ id }) => labelOf(id));
  }
}
