import { Holdfast } from '../../../../lib/api/holdfast.ts';
import { type Sequence, sequence } from '../../../../lib/naming/index.ts';
import type { Engine } from '../../../../lib/table/engine.ts';
import { ClientClock } from '../../../../lib/testing/client-clock.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { type Transactions, transactions } from '../../../../lib/transaction/index.ts';
import type { Clock } from '../../../../lib/util/clock.ts';
import { type Delays, type Fault, type FaultRates, ProcessEngine } from './faults.ts';

/** The part of the library under test, or a copy of it with a planted bug. */
export interface Library {
  readonly Holdfast: typeof Holdfast;
  readonly transactions: typeof transactions;
  readonly sequence: typeof sequence;
}

const AS_IT_IS: Library = { Holdfast, transactions, sequence };

/** Names of the library's own table and of the table with the items. */
const COORDINATION = 'coordination';
export const ITEMS = 'items';

/** Key attributes of both tables. */
export const TABLES = { [COORDINATION]: ['pk', 'sk'], [ITEMS]: ['id'] } as const;

/** A simulated process with its own clock, network and instance. */
export interface Client {
  readonly name: string;
  readonly clock: ClientClock;
  readonly random: SeededRandom;
  readonly engine: Engine;
  readonly holdfast: Holdfast;
  readonly shop: Transactions;
  readonly sequence: (name: string) => Sequence;
  readonly isAlive: () => boolean;
  /** True if it runs the previous release. */
  readonly isPrevious: boolean;
}

/** Counters by name. */
export type Counts = { [name: string]: number };

export interface WorldOptions {
  /** Virtual or real time. */
  readonly clock: Clock;
  readonly engine: Engine;
  readonly random: SeededRandom;
  readonly delays: Delays;
  readonly requestTimeoutMs: number;
  readonly library?: Library | undefined;
  /** The release that every second process runs, in a mixed fleet. */
  readonly previous?: Library | undefined;
}

const WALL_OFFSET_MS = 10 * 60_000;

/** Simulated processes that share tables, with faults of the processes and their requests. */
export class World {
  readonly library: Library;
  readonly engine: Engine;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly faults: Counts = {};
  /** Fault rates for processes that start from now on. */
  rates: FaultRates = {};
  readonly delays: Delays;
  readonly #options: WorldOptions;
  #events = 0;
  #processes = 0;

  constructor(options: WorldOptions) {
    const { library = AS_IT_IS, engine, clock, random, delays } = options;
    this.library = library;
    this.engine = engine;
    this.clock = clock;
    this.random = random;
    this.delays = delays;
    this.#options = options;
  }

  get isMixed(): boolean {
    return this.#options.previous !== undefined;
  }

  /** Counts events, which gives them a more reliable order than a clock. */
  readonly now = (): number => {
    this.#events += 1;
    return this.#events;
  };

  /** Starts a process. `onCrash` is called when it dies. */
  start(name: string, onCrash: () => void = () => undefined): Client {
    const { requestTimeoutMs, previous } = this.#options;
    this.#processes += 1;
    const isPrevious = previous !== undefined && this.#processes % 2 === 0;
    const library = isPrevious ? previous : this.library;
    const random = this.random.fork(`${name}/${this.#processes}`);
    const wallOffsetMs = random.between(-WALL_OFFSET_MS, WALL_OFFSET_MS);
    const clock = new ClientClock(this.clock, { wallOffsetMs });
    const isAlive = () => clock.state !== 'stopped';
    const network = {
      engine: this.engine,
      trueClock: this.clock,
      clock,
      random: random.fork('network'),
      delays: this.delays,
      onFault: (fault: Fault) => {
        this.faults[fault] = (this.faults[fault] ?? 0) + 1;
      },
      onCrash: () => {
        if (!isAlive()) return;
        clock.stop();
        onCrash();
      },
    };
    // Locks and sequences have no faults here, because this tests transactions.
    const holdfast = new library.Holdfast({
      engine: new ProcessEngine({ ...network, rates: {} }),
      table: COORDINATION,
      clock,
      random: random.fork('library'),
      label: name,
      mode: 'service',
      requestTimeoutMs,
    });
    const engine = new ProcessEngine({ ...network, rates: this.rates });
    const shop = library.transactions(holdfast, { tables: { [ITEMS]: ['id'] }, engine });
    const sequence = (of: string) => library.sequence(holdfast, of);
    return { name, clock, random, engine, holdfast, shop, sequence, isAlive, isPrevious };
  }
}
