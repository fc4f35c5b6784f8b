import { MemoryTables } from '../../../../lib/table/memory/tables.ts';
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../../../lib/testing/virtual-clock.ts';
import { type Clock, sleep } from '../../../../lib/util/clock.ts';
import { isHoldfastError } from '../../../../lib/util/errors.ts';
import { logUniform } from '../faults.ts';
import { Accounts } from './accounts.ts';
import { Albums } from './albums.ts';
import { ConcurrentEngine } from './concurrent-engine.ts';
import { FAULTS, type FaultRates } from './faults.ts';
import { Lists } from './lists.ts';
import { Orders } from './orders.ts';
import { type Client, type Counts, type Library, TABLES, World } from './world.ts';

export interface TransactionReport {
  /** Number of transactions by outcome, as reported to their callers. */
  readonly ended: Readonly<Record<Ending, number>>;
  readonly faults: Readonly<Counts>;
  readonly failures: readonly string[];
}

/** Outcome of a transaction. `unknown` means that it may have taken effect. */
export type Ending = 'committed' | 'failed' | 'unknown';

/** Sums up the reports of several runs. */
export function sumOf(reports: readonly TransactionReport[]): TransactionReport {
  const ended = { committed: 0, failed: 0, unknown: 0 };
  const faults: Counts = {};
  for (const report of reports) {
    add(ended, report.ended);
    add(faults, report.faults);
  }
  return { ended, faults, failures: reports.flatMap(({ failures }) => failures) };
}

function add(all: Counts, more: Readonly<Counts>): void {
  for (const [name, count] of Object.entries(more)) all[name] = (all[name] ?? 0) + count;
}

export interface TransactionRunOptions {
  readonly seed: number;
  /** Number of steps of all clients together. */
  readonly steps: number;
  readonly library?: Library | undefined;
  /** The release that every second process runs, in a mixed fleet. */
  readonly previous?: Library | undefined;
}

const CLIENTS = 5;
/** Longer than any request that arrives. */
const SLOWEST_MS = 1_000;
/** Errors that are expected during a run. */
const EXPECTED_ERRORS = [
  'outcome-unknown',
  'store-unavailable',
  'transaction-conflict',
  'transaction-timeout',
] as const;
/** Longer than all pauses of a run together. */
const LONGEST_MS = 7 * 86_400_000;

/** Runs a run in virtual time, on tables in memory. */
export function runTransactions(options: TransactionRunOptions): Promise<TransactionReport> {
  const { seed, steps, library } = options;
  const clock = new VirtualClock({ settles: 'microtasks' });
  const random = new SeededRandom(seed);
  const engine = new ConcurrentEngine({
    tables: new MemoryTables({ tables: TABLES, clock }),
    keys: TABLES,
    clock,
    random: random.fork('engine'),
    stragglers: random.pick([0, 0.05]),
    forgetsTokens: random.chance(0.7),
  });
  const world = new World({
    clock,
    engine,
    random,
    delays: {
      way: [1, 8],
      lateCopy: [200, 900_000],
      pause: [10, 60_000],
      rest: [100, 600_000],
    },
    requestTimeoutMs: 100,
    library,
    previous: options.previous,
  });
  return clock.run(new TransactionRun(world, steps).run(), LONGEST_MS);
}

/** Draws the faults of a run and their rates. */
function drawRates(random: SeededRandom): FaultRates {
  const rates: { [name: string]: number } = {};
  for (const fault of FAULTS) {
    const most = fault === 'late-copy' ? 0.4 : /crash|pause|outage/.test(fault) ? 0.01 : 0.03;
    if (random.chance(0.7)) rates[fault] = random.between(0, most);
  }
  return rates;
}

/** Runs all kinds of transactions under random faults, and checks the results. */
export class TransactionRun {
  readonly #world: World;
  readonly #lists: Lists;
  readonly #accounts = new Accounts();
  readonly #orders = new Orders();
  readonly #albums = new Albums();
  readonly #ended = { committed: 0, failed: 0, unknown: 0 };
  readonly #failures: string[] = [];
  #stepsLeft: number;
  #restsUntilMs = 0;

  constructor(world: World, steps: number) {
    this.#world = world;
    this.#lists = new Lists(world);
    this.#stepsLeft = steps;
  }

  async run(): Promise<TransactionReport> {
    const world = this.#world;
    await this.#accounts.open(world.start('first'));
    world.rates = drawRates(world.random);
    const clients = Array.from({ length: CLIENTS }, (_, index) => this.#live(`client-${index}`));
    await Promise.all([...clients, this.#runOutside()]);
    world.rates = {};
    // Wait until all late requests have arrived.
    await sleep(world.clock, world.delays.lateCopy[1] + SLOWEST_MS);
    const last = world.start('last');
    for (const work of [this.#lists, this.#accounts, this.#orders, this.#albums]) {
      this.#failures.push(...(await work.problems(last)));
    }
    return { ended: this.#ended, faults: world.faults, failures: this.#failures };
  }

  /** Runs a client until its process ends. If it crashes, another one is started. */
  #live(name: string): Promise<void> {
    const { clock, random, delays } = this.#world;
    return new Promise((resolve) => {
      const start = () => {
        const restart = () => {
          const delayMs = logUniform(random, ...delays.pause);
          clock.startTimer(delayMs, start, { keepsProcessAlive: true });
        };
        this.#program(this.#world.start(name, restart)).then(resolve, (error: unknown) => {
          this.#failures.push(error instanceof Error ? (error.stack ?? error.message) : `${error}`);
          this.#stepsLeft = 0;
          resolve();
        });
      };
      start();
    });
  }

  async #program(client: Client): Promise<void> {
    const works = [this.#lists, this.#lists, this.#accounts, this.#orders, this.#albums];
    while (this.#stepsLeft > 0) {
      this.#stepsLeft -= 1;
      await this.#rest(client.clock, client.random, 20);
      try {
        const written = await client.random.pick(works).step(client);
        this.#ended.committed += written;
      } catch (error) {
        this.#ended[isHoldfastError(error, 'outcome-unknown') ? 'unknown' : 'failed'] += 1;
        if (!EXPECTED_ERRORS.some((code) => isHoldfastError(error, code))) throw error;
      }
    }
  }

  async #runOutside(): Promise<void> {
    const { clock, random } = this.#world;
    while (this.#stepsLeft > 0) {
      await this.#rest(clock, random, 200);
      await this.#lists.stepOutside(random);
    }
  }

  /** Sometimes pauses all clients for minutes, so that only late requests arrive. */
  #rest(clock: Clock, random: SeededRandom, longestMs: number): Promise<void> {
    const { clock: trueClock, delays } = this.#world;
    const nowMs = trueClock.monotonicMs();
    if (random.chance(0.01)) this.#restsUntilMs = nowMs + logUniform(random, ...delays.rest);
    return sleep(clock, Math.max(0, this.#restsUntilMs - nowMs) + random.between(0, longestMs));
  }
}
