import { originalId } from '../../../../../lib/core/hold/row/tombstone.ts';
import type {
  Answer,
  Engine,
  Failed,
  WriteStatement,
} from '../../../../../lib/core/table/engine.ts';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import { nameOfWrite } from '../../../../support/stage/request-name.ts';
import type { Span } from '../../../checkers/holds.ts';
import type { SimulatedClient } from '../../client.ts';
import { SLOWEST_MS } from '../../faults.ts';
import type { Incident } from '../../nemesis.ts';
import type { World } from '../../world.ts';

export const REQUEST_TIMEOUT_MS = 400;

/** A failed request also excuses the pause before the next attempt. */
const BACKOFF_MS = 1_000;
/** Part of the time in which a holder's own guarded transactions occupy the row. */
const OCCUPANCY = 0.93;
const CONFLICT: Failed = {
  kind: 'failed',
  failure: { reason: 'conflict', retryable: true, message: 'TransactionConflictException' },
};
const UNAVAILABLE: Failed = {
  kind: 'failed',
  failure: { reason: 'unavailable', retryable: true, message: 'ServiceUnavailable' },
};

/** Stands between a process and its network, and records what could excuse the library. */
export class Probe {
  readonly client: SimulatedClient;
  readonly world: World;
  readonly label: string;
  readonly engine: Engine;
  /** Requests that remove an entry, each until its timeout, by attribute name. */
  readonly removals = new Map<string, readonly Span[]>();
  /** Entries, by attribute name, whose holders send guarded transactions. That excuses nothing. */
  readonly guarded = new Set<string>();
  readonly #failures = new Set<Span>();
  readonly #longestLeaseMs: number;
  #outageUntilMs = 0;

  constructor(client: SimulatedClient, world: World, longestLeaseMs: number) {
    const { engine } = client;
    this.client = client;
    this.world = world;
    this.#longestLeaseMs = longestLeaseMs;
    this.label = `${client.name}.${client.incarnation}`;
    this.engine = {
      ...engine,
      get: (...call) => this.#watch(() => engine.get(...call)),
      transactWrite: (...call) => this.#watch(() => engine.transactWrite(...call)),
      write: async (statement, options) => {
        this.#noteRemoval(statement);
        if (!this.#conflicts(statement)) return this.#watch(() => engine.write(statement, options));
        return this.#fail(CONFLICT);
      },
    };
  }

  get nowMs(): number {
    return this.world.clock.monotonicMs();
  }

  get incidents(): readonly Incident[] {
    return this.world.nemesis.incidents.filter(({ client }) => client === this.client);
  }

  /** Time of the crash, or the present. */
  get aliveUntilMs(): number {
    return this.incidents.find(({ kind }) => kind === 'crash')?.fromMs ?? this.nowMs;
  }

  /** Times when the process did not run, or its requests failed. */
  get stalls(): readonly Span[] {
    return [...this.incidents, ...this.#failures];
  }

  /** The stalls, and the times in which a jump of its clocks may end a hold. */
  get faults(): readonly Span[] {
    // A step ahead looks like a suspension, and the process may notice either up to a lease later.
    const spans = this.incidents.map(({ kind, fromMs, toMs }) =>
      kind === 'wall-step' || kind === 'suspend'
        ? { fromMs: fromMs - this.#longestLeaseMs, toMs: toMs + this.#longestLeaseMs }
        : { fromMs, toMs },
    );
    return [...spans, ...this.#failures];
  }

  /** Makes every request fail at once for a while. Unlike a timeout, that leads to a backoff. */
  beginOutage(durationMs: number): void {
    if (this.world.phase !== 'faulty') return;
    this.world.note(`${this.client.name} has an outage of ${durationMs} ms`);
    this.#outageUntilMs = this.nowMs + durationMs;
  }

  async #fail(failure: Failed): Promise<Failed> {
    await sleep(this.client.clock, 4);
    return failure;
  }

  async #watch<Result extends Answer>(send: () => Promise<Result>): Promise<Result | Failed> {
    const fromMs = this.nowMs;
    const failure = { fromMs, toMs: fromMs + REQUEST_TIMEOUT_MS + BACKOFF_MS };
    this.#failures.add(failure);
    if (fromMs < this.#outageUntilMs) return this.#fail(UNAVAILABLE);
    const result = await send();
    const isPrompt = this.nowMs - fromMs <= 2 * SLOWEST_MS;
    const isUsable = !('failure' in result) && result.dateMs !== undefined;
    if (isPrompt && isUsable) this.#failures.delete(failure);
    return result;
  }

  #noteRemoval(statement: WriteStatement): void {
    if (statement.kind !== 'update' || !['released', 'left'].includes(nameOfWrite(statement)))
      return;
    const attempt = { fromMs: this.nowMs, toMs: this.nowMs + REQUEST_TIMEOUT_MS };
    for (const name of Object.values(statement.names ?? {}).map(originalId)) {
      if (name.includes(this.label))
        this.removals.set(name, [...(this.removals.get(name) ?? []), attempt]);
    }
  }

  #conflicts(statement: WriteStatement): boolean {
    const isOccupied = Object.values(statement.names ?? {}).some((name) => this.guarded.has(name));
    return isOccupied && this.client.random.chance(OCCUPANCY);
  }
}
