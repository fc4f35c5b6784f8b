import { sleep } from '../../lib/core/util/clock.ts';
import type { Holdfast } from '../../lib/index.ts';
import {
  type FaultEngine,
  type FaultRates,
  SeededRandom,
  type VirtualEnvironment,
  VirtualTable,
  type VirtualTableOptions,
} from '../../lib/testing/index.ts';

/** Each seed takes the next of these. */
const FAULTS: readonly FaultRates[] = [
  { delayed: 0.4, 'late-arrival': 0.5 },
  { duplicated: 0.3, 'answer-lost': 0.1, 'stale-read': 0.3 },
  { delayed: 0.1, 'late-arrival': 1, duplicated: 0.1, throttled: 0.1, 'error-after': 0.05 },
];
/** Afterwards the table is healthy, so every repeated delivery must succeed in the end. */
const FAULTY_MS = 90_000;
const ATTEMPTS_MAX = 50;
const KILLS_MAX = 3;
const HOSTS = 3;

export interface WorldOptions extends Pick<VirtualTableOptions, 'tables'> {
  /** Replaces the usual faults and the outage, for a promise that needs a responding table. */
  readonly faults?: FaultRates;
}

/** Sends an event to any one of several processes. Rejects if that process is killed. */
export type Fleet<Event, Result> = (event: Event) => Promise<Result>;
type Handler<Event, Result> = (event: Event, context: never) => Promise<Result>;
type Start<Event, Result> = (environment: VirtualEnvironment) => Handler<Event, Result>;

/** One seeded run of a recipe: a table, processes that get killed, and a network with faults. */
export class World {
  readonly table: VirtualTable;
  readonly random: SeededRandom;
  /** The kinds of broken promises so far. */
  readonly violations = new Set<string>();
  readonly #rates: FaultRates;
  readonly #networks: FaultEngine[] = [];
  #isFaulty = true;
  #kills = 0;
  #repeats = 0;

  constructor(seed: number, { tables, faults }: WorldOptions) {
    this.table = new VirtualTable({ seed, tables });
    this.random = new SeededRandom(`world ${seed}`);
    this.#rates = faults ?? FAULTS[seed % FAULTS.length] ?? {};
    this.table.clock.startTimer(FAULTY_MS, () => this.#heal());
    if (faults === undefined) void this.#cutOffOneProcess();
  }

  get nowMs(): number {
    return this.table.clock.monotonicMs();
  }

  /** What the run has met, so that a test can tell that it was no easy one. */
  get hardships(): { kills: number; repeats: number; lateRequests: number } {
    const late = this.#networks.map(({ counts }) => counts.duplicated + counts['late-arrival']);
    const lateRequests = late.reduce((sum, count) => sum + count, 0);
    return { kills: this.#kills, repeats: this.#repeats, lateRequests };
  }

  /** Notes the violation unless `isUpheld`. */
  check(isUpheld: boolean, violation: string): void {
    if (!isUpheld) this.violations.add(violation);
  }

  sleep(durationMs: number): Promise<void> {
    return sleep(this.table.clock, durationMs);
  }

  /** Returns an instance without faults, to prepare data and to read the outcome. */
  observer(): Holdfast {
    return this.table.process('observer').holdfast;
  }

  /** Starts one process with faults, which only its caller kills. */
  process(label: string): VirtualEnvironment {
    const { holdfast, clock, network } = this.table.process(label);
    this.#addFaults(network);
    const kill = () => {
      this.#kills += 1;
      clock.stop();
    };
    return { holdfast, clock, kill, sleep: (ms, signal) => sleep(clock, ms, signal) };
  }

  /** Starts long-running processes, each with many calls at a time. A killed one restarts. */
  services<Event, Result>(start: Start<Event, Result>): Fleet<Event, Result> {
    const boot = (index: number): Fleet<Event, Result> => {
      const environment = this.process(`service-${index}`);
      const handler = start(environment);
      const callers = new Set<(error: Error) => void>();
      const kill = () => {
        if (hosts[index] !== host) return;
        environment.kill();
        for (const fail of callers) fail(new Error('killed'));
        hosts[index] = boot(index);
      };
      const host: Fleet<Event, Result> = (event) =>
        new Promise((resolve, reject) => {
          callers.add(reject);
          this.#mayKill(handler(event, undefined as never), kill).then(resolve, reject);
        });
      return host;
    };
    const hosts = Array.from({ length: HOSTS }, (_, index) => boot(index));
    return (event) => this.random.pick(hosts)(event);
  }

  /** Deploys Lambda functions with the same code. `start` returns a wrapped handler. */
  functions<Event, Result>(start: Start<Event, Result>): Fleet<Event, Result> {
    const init = (environment: VirtualEnvironment) => {
      const handler = start(environment);
      const kill = () => {
        this.#kills += 1;
        environment.kill();
      };
      return (event: Event, context: unknown) =>
        this.#mayKill(handler(event, context as never), kill);
    };
    const hosts = Array.from({ length: HOSTS }, (_, index) =>
      this.table.function<Event, Result>(`function-${index}`, init, { timeoutMs: 30_000 }),
    );
    for (const { network } of hosts) this.#addFaults(network);
    return (event) => this.random.pick(hosts).invoke(event);
  }

  /** Runs `count` callers side by side, which start at random times within `spanMs`. */
  callers<Result>(
    count: number,
    spanMs: number,
    call: (index: number) => Promise<Result>,
  ): Promise<Result[]> {
    const start = async (index: number) => {
      await this.sleep(this.random.between(0, spanMs));
      return call(index);
    };
    return Promise.all(Array.from({ length: count }, (_, index) => start(index)));
  }

  /**
   * Delivers at least once, as a queue does: again after each failure, and often a second time
   * anyway. Returns the results of the deliveries that succeeded.
   */
  deliver<Result>(send: () => Promise<Result>): Promise<Result[]> {
    const copies = this.random.chance(0.5) ? 2 : 1;
    this.#repeats += copies - 1;
    const deliverCopy = async (copy: number) => {
      if (copy > 0) await this.sleep(this.random.pick([0, 1_000, 20_000]));
      return this.retry(send);
    };
    return Promise.all(Array.from({ length: copies }, (_, copy) => deliverCopy(copy)));
  }

  /** Repeats a call after each failure. */
  async retry<Result>(call: () => Promise<Result>): Promise<Result> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await call();
      } catch (error) {
        if (attempt === ATTEMPTS_MAX) throw error;
        await this.sleep(this.random.between(2_000, 10_000));
      }
    }
  }

  /** Kills the process during some calls: within a request, or seconds into the work. */
  #mayKill<Result>(call: Promise<Result>, kill: () => void): Promise<Result> {
    const delayMs = 2 ** this.random.between(2, 12);
    if (!this.random.chance(0.4)) return call;
    const fuse = this.table.clock.startTimer(delayMs, () => {
      if (this.#kills < KILLS_MAX) kill();
    });
    return call.finally(() => fuse.cancel());
  }

  #addFaults(network: FaultEngine): void {
    this.#networks.push(network);
    if (this.#isFaulty) network.setRates(this.#rates);
  }

  async #cutOffOneProcess(): Promise<void> {
    await this.sleep(this.random.between(100, 15_000));
    if (this.#networks.length === 0) return;
    const network = this.random.pick(this.#networks);
    network.isolate();
    await this.sleep(this.random.between(1_000, 25_000));
    network.heal();
  }

  #heal(): void {
    this.#isFaulty = false;
    for (const network of this.#networks) network.setRates({});
  }
}
