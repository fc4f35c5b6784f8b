import { type Clock, sleep } from '../../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../../lib/core/util/errors.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { failed, passed } from '../../checkers/verdict.ts';
import { logUniform } from '../faults.ts';
import type { CheckResult } from '../workload.ts';
import { Accounts } from './accounts.ts';
import { Albums } from './albums.ts';
import { Bills } from './bills.ts';
import { Carts } from './carts.ts';
import type { Delays } from './faults.ts';
import { Links } from './links.ts';
import { Lists, type ListsOptions } from './lists.ts';
import { Orders } from './orders.ts';
import type { Client } from './process.ts';
import { Rooms } from './rooms.ts';
import { Sales } from './sales.ts';
import { Stock } from './stock.ts';

export const CLIENT_NAMES = Array.from({ length: 5 }, (_, index) => `client-${index + 1}`);

/** Longer than any request that arrives. */
const SLOWEST_MS = 1_000;
/** Errors that are expected during a run. */
const EXPECTED_ERRORS = [
  'outcome-unknown',
  'store-unavailable',
  'transaction-conflict',
  'transaction-timeout',
] as const;

export interface ScenarioOptions extends ListsOptions {
  readonly delays: Delays;
}

/**
 * All kinds of transactions and their checks, for the simulator and for real engines. A run opens
 * the accounts, takes steps, and ends with an audit.
 */
export class Scenario {
  /** Number of transactions by outcome. `unknown` means that it may have taken effect. */
  readonly ended = { committed: 0, failed: 0, unknown: 0 };
  readonly #options: ScenarioOptions;
  readonly #lists: Lists;
  readonly #accounts = new Accounts();
  readonly #orders = new Orders();
  readonly #albums = new Albums();
  readonly #sales = new Sales();
  readonly #stock = new Stock();
  readonly #carts: Carts;
  readonly #rooms: Rooms;
  readonly #bills: Bills;
  readonly #links: Links;
  readonly #steps = new Map<object, number>();
  #restsUntilMs = 0;

  constructor(options: ScenarioOptions) {
    this.#options = options;
    this.#lists = new Lists(options);
    this.#carts = new Carts(options.engine);
    this.#rooms = new Rooms(options.engine);
    this.#bills = new Bills(options.engine);
    this.#links = new Links(options.engine);
  }

  open(client: Client): Promise<void> {
    return this.#accounts.open(client);
  }

  /** Runs one random piece of work. Throws only errors that faults don't explain. */
  async step(client: Client): Promise<void> {
    await this.#rest(client.clock, client.random, 20);
    const works = [
      this.#lists,
      this.#lists,
      this.#accounts,
      this.#orders,
      this.#albums,
      this.#sales,
      this.#stock,
      this.#carts,
      this.#rooms,
      this.#bills,
      this.#links,
    ];
    const work = client.random.pick(works);
    this.#steps.set(work, (this.#steps.get(work) ?? 0) + 1);
    try {
      const written = await work.step(client);
      this.ended.committed += written;
    } catch (error) {
      this.ended[isHoldfastError(error, 'outcome-unknown') ? 'unknown' : 'failed'] += 1;
      if (!EXPECTED_ERRORS.some((code) => isHoldfastError(error, code))) throw error;
    }
  }

  /** Writes once as a program without the library. */
  async stepOutside(random: SeededRandom): Promise<void> {
    await this.#rest(this.#options.clock, random, 200);
    await this.#lists.stepOutside(random);
  }

  /** Waits until all late requests have arrived, and checks what is in the tables. */
  async audit(client: Client): Promise<readonly CheckResult[]> {
    const { clock, delays } = this.#options;
    await sleep(clock, delays.lateCopy[1] + SLOWEST_MS);
    const works = {
      lists: this.#lists,
      accounts: this.#accounts,
      orders: this.#orders,
      albums: this.#albums,
      sales: this.#sales,
      stock: this.#stock,
      carts: this.#carts,
      rooms: this.#rooms,
      bills: this.#bills,
      links: this.#links,
    };
    const results: CheckResult[] = [];
    for (const [name, work] of Object.entries(works)) {
      const problems = await work.problems(client);
      const verdict =
        problems.length > 0
          ? failed('violation', problems.join('\n'))
          : passed(this.#steps.get(work) ?? 0);
      results.push({ name, verdict });
    }
    return results;
  }

  /** Sometimes pauses all clients for minutes, so that only late requests arrive. */
  #rest(clock: Clock, random: SeededRandom, longestMs: number): Promise<void> {
    const { clock: trueClock, delays } = this.#options;
    const nowMs = trueClock.monotonicMs();
    if (random.chance(0.01)) this.#restsUntilMs = nowMs + logUniform(random, ...delays.rest);
    return sleep(clock, Math.max(0, this.#restsUntilMs - nowMs) + random.between(0, longestMs));
  }
}
