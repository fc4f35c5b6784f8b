import type { Clock } from '../util/clock.ts';
import type { HoldfastError } from '../util/errors.ts';
import type { Failure } from './engine.ts';
import { errorOf } from './failure.ts';
import { OUTAGE_MAX_MS, SILENCE } from './retry-loop.ts';

/** Longest pause between two retries. An older failure was not repeated, so it may be over. */
const RETRY_PAUSE_MS = 1_000;
/** Longest pause before the first retry. */
const FIRST_PAUSE_MS = 50;

/** The requests that have failed since the table last served a request. */
interface Streak {
  /** When the first failed request was sent. */
  readonly sinceMs: number;
  readonly length: number;
  readonly last: Failure;
  readonly lastAtMs: number;
}

/**
 * What the latest requests of an instance say about the table. A wait often sends no requests of its
 * own, because a poller, an earlier caller or a holder in this process does.
 *
 * A healthy table also fails or delays a request now and then, and that request may have nothing to
 * do with the wait. So an outage takes two failures in a row, or a silence during much of the wait.
 */
export class TableHealth {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #pending = 0;
  /** Start of the time in which requests have been under way, and none has been served. */
  #silentSinceMs = 0;
  #servedAtMs = Number.NEGATIVE_INFINITY;
  #streak: Streak | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Notes a request until it has its result, which must include a timeout. */
  observe(request: Promise<object>): void {
    const sentMs = this.#clock.monotonicMs();
    if (this.#pending === 0) this.#silentSinceMs = sentMs;
    this.#pending += 1;
    request.then(
      ({ failure }: { readonly failure?: Failure }) => this.#noteResult(sentMs, failure),
      () => (this.#pending -= 1),
    );
  }

  #noteResult(sentMs: number, failure: Failure | undefined): void {
    const atMs = this.#clock.monotonicMs();
    this.#pending -= 1;
    if (failure?.reason === 'aborted') return;
    if (failure?.reason !== 'timeout') this.#silentSinceMs = atMs;
    if (failure === undefined) {
      this.#servedAtMs = atMs;
      this.#streak = undefined;
    } else if (this.#servedAtMs <= sentMs) {
      // One lost request is no outage if others were served while it was under way.
      const { sinceMs = sentMs, length = 0 } = this.#streak ?? {};
      this.#streak = { sinceMs, length: length + 1, last: failure, lastAtMs: atMs };
    }
  }

  /**
   * Returns the error for a wait whose own last poll has failed, unless the table has served a request
   * since. A single failure is enough here, because that poll might have ended the wait.
   */
  blamePoll(name: string, failure: Failure | undefined): HoldfastError | undefined {
    if (failure === undefined || failure !== this.#streak?.last) return undefined;
    return this.#concernsAllKeys(this.#streak, Infinity) ? errorOf(name, failure) : undefined;
  }

  /**
   * Returns the failure that may have kept a wait from succeeding.
   *
   * @param waitedMs length of the wait, which ends now
   * @param lateMs time after which a response is late: half the timeout of a request
   */
  findFailure(waitedMs: number, lateMs: number): Failure | undefined {
    const nowMs = this.#clock.monotonicMs();
    const silentMs = this.#pending > 0 ? nowMs - this.#silentSinceMs : 0;
    const streak = this.#streak;
    if (streak !== undefined && nowMs - streak.lastAtMs <= waitedMs + RETRY_PAUSE_MS) {
      const isRepeated = streak.length > 1 || silentMs >= lateMs;
      if (isRepeated && this.#concernsAllKeys(streak, waitedMs)) return streak.last;
      // A lost request has taken up much of the wait, and its retry has had no time to succeed.
      const lostMs = streak.lastAtMs - (nowMs - waitedMs);
      const wasLost = streak.last.reason === 'timeout' && lostMs >= lateMs;
      const isRetrying = this.#pending > 0 || nowMs - streak.lastAtMs <= FIRST_PAUSE_MS;
      if (wasLost && isRetrying) return streak.last;
    }
    // A single late response must have taken up half of the wait, or the timeout of a request.
    const leastMs = Math.max(lateMs, Math.min(waitedMs / 2, 2 * lateMs));
    return Math.min(silentMs, waitedMs) >= leastMs ? SILENCE : undefined;
  }

  /** Throttling or a denial may concern only another key, while the wait's own polls succeed. */
  #concernsAllKeys({ sinceMs, last, lastAtMs }: Streak, waitedMs: number): boolean {
    if (last.reason === 'timeout' || last.reason === 'unavailable') return true;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - sinceMs >= OUTAGE_MAX_MS.try) return true;
    const isDuringWait = nowMs - lastAtMs < waitedMs;
    return isDuringWait && nowMs - this.#servedAtMs >= Math.min(waitedMs, OUTAGE_MAX_MS.try);
  }
}
