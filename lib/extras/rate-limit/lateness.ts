import type { Clock } from '../../core/util/clock.ts';

/** A shorter delay is an ordinary round trip, and not worth a second write. */
const LATE_MS_MIN = 100;

/**
 * Decides whether a waiter whose units have reached it late takes new ones.
 *
 * Units are late if the bucket has regained them before their caller can use them. Other callers
 * get the regained units, so a partner would see both calls at once. New units cost no allowance,
 * for the same reason. But while the table stays slow, new units would be just as late, so only the
 * calls that were under way at the first late response take new ones.
 */
export class Lateness {
  readonly #clock: Clock;
  /** When the first of the latest run of late units arrived, on the monotonic clock. */
  #sinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Call this when units are ready to be used. Returns true if the waiter should take new ones.
   *
   * @param refillFromMs when the bucket begins to regain these units, on the monotonic clock
   */
  note(refillFromMs: number, costUs: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    const isLate = nowMs - refillFromMs > Math.max(LATE_MS_MIN, costUs / 1_000);
    this.#sinceMs = isLate ? (this.#sinceMs ?? nowMs) : undefined;
    return this.#sinceMs !== undefined && refillFromMs < this.#sinceMs;
  }
}
