import { isDeepStrictEqual } from 'node:util';
import type { Config, ConfigEvent, ConfigOptions } from '../../../lib/config/index.ts';
import * as configuration from '../../../lib/config/index.ts';
import { HEAD, headOf } from '../../../lib/config/rows.ts';
import type { PlainItem } from '../../../lib/core/table/codec.ts';
import { encodeItem } from '../../../lib/core/table/codec.ts';
import type { WriteStatement } from '../../../lib/core/table/engine.ts';
import type { Library } from '../../mutation/load.ts';
import type { Process } from '../stage/simulated-process.ts';
import { Stage } from '../stage/stage.ts';
import type { Item } from '../tables/language.ts';

type Configuring = Pick<Library, 'Holdfast' | 'config'>;

/** The document type of these tests. */
export interface Limits {
  readonly uploads: number;
}

/** A stage with one configuration. */
export class Configs {
  readonly stage: Stage;
  readonly #library: Pick<Configuring, 'config'>;

  constructor(library?: Configuring) {
    this.stage = new Stage(library);
    this.#library = library ?? configuration;
  }

  of(process: Process, options: Omit<ConfigOptions<Limits>, 'schema'> = {}): Config<Limits> {
    // These tests publish only whole documents.
    return this.#library.config<Limits>(process.holdfast, 'it', options) as Config<Limits>;
  }

  /** Publishes values, one after the other. Returns the last version. */
  async publishes(config: Config<Limits>, ...values: readonly number[]): Promise<number> {
    let last = 0;
    for (const uploads of values) {
      last = (await this.stage.run(config.publish({ uploads }))).version;
    }
    return last;
  }

  head() {
    const [row] = this.rows(HEAD);
    return headOf(row && encodeItem(row as PlainItem));
  }

  rows(prefix: string): readonly Item[] {
    return this.stage.table.snapshot().filter(({ sk }) => String(sk).startsWith(prefix));
  }

  /** Removes rows without the library's knowledge. */
  async removeRows(prefix: string): Promise<void> {
    for (const { pk, sk } of this.rows(prefix)) {
      await this.stage.table.write({ kind: 'delete', key: { pk: `${pk}`, sk: `${sk}` } });
    }
  }
}

/** True for a write that moves the head, false for one that only adds a version. */
export function isMove(statement: WriteStatement): boolean {
  return statement.kind === 'put' && isDeepStrictEqual(statement.item.sk, { S: HEAD });
}

/** Collects events in the background. */
export class Listener<Output> {
  readonly events: ConfigEvent<Output>[] = [];
  readonly #abort = new AbortController();
  error: unknown;
  isOver = false;

  constructor(start: (signal: AbortSignal) => AsyncIterable<ConfigEvent<Output>>) {
    const read = async () => {
      for await (const event of start(this.#abort.signal)) this.events.push(event);
    };
    read()
      .catch((error: unknown) => {
        this.error = error;
      })
      .finally(() => {
        this.isOver = true;
      });
  }

  /** Events in short form, such as `changed 3`. */
  get words(): readonly string[] {
    return this.events.map(({ type, version }) => `${type} ${version}`);
  }

  get cursor(): string {
    return this.events.at(-1)?.cursor ?? '';
  }

  stop(): void {
    this.#abort.abort();
  }
}
