import { quantile } from '../common/statistics.ts';
import type { Measured } from './section.ts';
import type { Handler, LoadWorld } from './world.ts';

/** The result of a handler that says no. That is an answer: neither a success nor an error. */
export const REFUSED = Symbol('refused');
/** More requests than this in progress are a backlog. */
const BACKLOG = 50;
const QUICK = { seconds: 1, rate: 20, burst: 10, clients: 2 };

export interface Load {
  readonly seconds: number;
  /** Random (Poisson) arrivals a second, which don't wait for earlier ones. */
  readonly rate?: number;
  /** Further arrivals within the first second. */
  readonly burst?: number;
  /** Callers that ask again as soon as they have an answer, as the consumers of a queue do. */
  readonly clients?: number;
}

export interface Sample {
  readonly request: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly outcome: 'served' | 'refused' | 'failed';
  readonly error?: unknown;
}

/** A time in which one load was offered. */
export interface Period {
  readonly load: Load;
  readonly fromMs: number;
  readonly toMs: number;
}

/** Sends requests to a handler, and keeps their answers. */
export class Traffic {
  readonly answers: Sample[] = [];
  readonly #world: LoadWorld;
  readonly #handler: Handler;
  readonly #sent: Promise<void>[] = [];
  readonly #dollarsBefore: number;
  #backlogUntilMs = 0;

  constructor(world: LoadWorld, handler: Handler) {
    this.#world = world;
    this.#handler = handler;
    this.#dollarsBefore = world.dollars;
  }

  /** Returns when the arrivals end. Their answers may come later. */
  async offer(load: Load): Promise<Period> {
    const world = this.#world;
    const sized = (name: keyof Load) =>
      Math.min(load[name] ?? 0, world.scale === 'quick' ? QUICK[name] : Infinity);
    const fromMs = world.nowMs;
    const toMs = fromMs + 1_000 * sized('seconds');
    const random = world.random.fork(`arrivals from ${fromMs}`);
    const arrivalsMs = Array.from(
      { length: sized('burst') },
      () => fromMs + random.between(0, 1_000),
    );
    const gapMs = () => (-1_000 * Math.log(1 - random.fraction())) / sized('rate');
    for (let atMs = fromMs + gapMs(); atMs < toMs; atMs += gapMs()) arrivalsMs.push(atMs);
    for (const atMs of arrivalsMs) world.clock.startTimer(atMs - fromMs, () => void this.#send());
    const askAgainAndAgain = async () => {
      while (world.nowMs < toMs) await this.#send();
    };
    for (let client = 0; client < sized('clients'); client += 1) void askAgainAndAgain();
    await world.clock.advance(toMs - fromMs);
    return { load, fromMs, toMs };
  }

  /** Waits for all answers. */
  async drain(): Promise<void> {
    await this.#world.clock.run(Promise.all(this.#sent));
  }

  /**
   * Waits and errors are of the requests that arrived in the period, and the price is of all.
   *
   * @param records that each request stands for
   */
  measure({ load, fromMs, toMs }: Period, records = 1): Measured {
    const arrived = this.answers.filter((each) => each.fromMs >= fromMs && each.fromMs <= toMs);
    const waitsMs = arrived.map((each) => each.toMs - each.fromMs);
    const waitMs = (part: number) => (waitsMs.length === 0 ? 0 : quantile(waitsMs, part));
    const served = this.answers.filter(({ outcome }) => outcome === 'served');
    // The second half of steady traffic, when stored capacity is spent. Otherwise, up to the end:
    // a batch is answered long after its first records are served.
    const [sinceMs, untilMs] =
      load.rate && records === 1
        ? [(fromMs + toMs) / 2, toMs]
        : [fromMs, this.answers.at(-1)?.toMs ?? toMs];
    const inTime = served.filter((each) => each.toMs >= sinceMs && each.toMs <= untilMs);
    const failed = arrived.filter(({ outcome }) => outcome === 'failed');
    const dollars = this.#world.dollars - this.#dollarsBefore;
    return {
      served: (1_000 * records * inTime.length) / (untilMs - sinceMs),
      p50: waitMs(0.5),
      p99: waitMs(0.99),
      longest: waitMs(1),
      errors: (100 * failed.length) / Math.max(1, arrived.length),
      price: (1e6 * dollars) / (records * Math.max(1, served.length)),
      ...(load.burst && { backlog: Math.max(0, this.#backlogUntilMs - fromMs) / 1_000 }),
    };
  }

  #send(): Promise<void> {
    const [request, fromMs] = [this.#sent.length, this.#world.nowMs];
    const note = (outcome: Sample['outcome'], error?: unknown) => {
      const toMs = this.#world.nowMs;
      if (this.#sent.length - this.answers.length > BACKLOG) this.#backlogUntilMs = toMs;
      this.answers.push({ request, fromMs, toMs, outcome, error });
    };
    const answered = this.#handler(request).then(
      (result) => note(result === REFUSED ? 'refused' : 'served'),
      (error: unknown) => note('failed', error),
    );
    this.#sent.push(answered);
    return answered;
  }
}
