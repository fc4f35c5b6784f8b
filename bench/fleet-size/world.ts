import { Holdfast } from '../../lib/api/holdfast.ts';
import type { HoldfastOptions } from '../../lib/core/runtime/options.ts';
import type { Engine, Failed } from '../../lib/core/table/engine.ts';
import { CapacityMeter } from '../../lib/testing/capacity-meter.ts';
import type { ClientClock } from '../../lib/testing/client-clock.ts';
import { type ItemChange, MemoryTables } from '../../lib/testing/emulator/tables.ts';
import { SeededRandom } from '../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../lib/testing/virtual-clock.ts';
import { wholeNumber } from '../../test/support/runner/whole-number.ts';
import { exactly, type Figure, type Scale, type Target, textOf } from '../common/report.ts';
import { median, sum } from '../common/statistics.ts';

/** DynamoDB's usual round trip from within its region. Each way varies by 30%. */
export const ROUND_TRIP_MS = 4.5;
/** Labels are stored in rows, so their length counts. */
const LABEL_LENGTH = 24;

export const SEEDS = wholeNumber('SEEDS', process.env.SEEDS ?? 5);

/** For the `method` of a section. */
export const MODEL = `a model in virtual time, ${ROUND_TRIP_MS} ms away, throttled per key`;

const UNAVAILABLE: Failed = {
  kind: 'failed',
  failure: { reason: 'unavailable', retryable: true, message: '503' },
};

export interface Process {
  readonly holdfast: Holdfast;
  /** `stop()` kills the process. */
  readonly clock: ClientClock;
}

/** A table that bills and throttles, and the processes that share it, in virtual time. */
export class World {
  readonly clock: VirtualClock;
  readonly random: SeededRandom;
  readonly capacity: CapacityMeter;
  readonly tables: MemoryTables;
  /** While true, every request fails. */
  isDown = false;
  readonly #network: SeededRandom;
  #processes = 0;

  constructor(seed: number, onChange?: (change: ItemChange) => void) {
    // Responses show whole seconds, so each seed starts at another fraction of one.
    this.clock = new VirtualClock({ settles: 'microtasks', startWallMs: 1.9e12 + 337 * seed });
    this.random = new SeededRandom(seed);
    this.#network = this.random.fork('network');
    this.capacity = new CapacityMeter({ clock: this.clock });
    this.tables = new MemoryTables({ clock: this.clock, capacity: this.capacity, onChange });
  }

  process(options: Partial<HoldfastOptions> = {}): Process {
    this.#processes += 1;
    const label = `${this.#processes}`.padStart(LABEL_LENGTH, 'h');
    const clock = this.clock.clientClock();
    const random = this.random.fork(label);
    const engine = this.connect(clock);
    return { holdfast: new Holdfast({ label, ...options, engine, clock, random }), clock };
  }

  /** Returns a connection to the table for the process with this clock. */
  connect(clock: ClientClock): Engine {
    const { tables } = this;
    const send = <Result>(serve: () => Result) =>
      new Promise<Result | Failed>((resolve) => {
        this.#travel(() => {
          const result = this.isDown ? UNAVAILABLE : serve();
          this.#travel(() => clock.deliver(() => resolve(result)));
        });
      });
    return {
      get: (request) => send(() => tables.get(request)),
      batchGet: (request) => send(() => tables.batchGet(request)),
      query: (request) => send(() => tables.query(request)),
      write: (statement) => send(() => tables.write(statement)),
      transactWrite: (all, options) => send(() => tables.transactWrite(all, options?.token)),
      transactGet: (items) => send(() => tables.transactGet(items)),
    };
  }

  #travel(arrive: () => void): void {
    this.clock.startTimer((ROUND_TRIP_MS / 2) * (0.7 + 0.6 * this.#network.fraction()), arrive);
  }
}

/** Runs a scenario with its usual seeds, or with as many as `SEEDS` says. A quick run has one. */
export async function withSeeds<Result>(
  scale: Scale,
  run: (seed: number) => Promise<Result>,
  usual = SEEDS,
): Promise<Result[]> {
  const seeds = scale === 'quick' ? 1 : Number(process.env.SEEDS ?? usual);
  const results: Result[] = [];
  for (let seed = 1; seed <= seeds; seed += 1) results.push(await run(seed));
  return results;
}

/** Returns the median of the values of several seeds, with their range. */
export function medianFigure(
  name: string,
  values: readonly number[],
  unit: string,
  target?: (value: number) => Target,
): Figure {
  const value = median(values);
  const spread = `${textOf(Math.min(...values))}..${textOf(Math.max(...values))}`;
  return { name, value, unit, spread, target: target?.(value) };
}

/** A count that must be zero with every seed. */
export function none(name: string, counts: readonly number[]): Figure {
  const value = sum(counts);
  return { name, value, unit: '', target: exactly(value, 0) };
}
