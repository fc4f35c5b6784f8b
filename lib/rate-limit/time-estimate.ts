import type { Runtime } from '../runtime/runtime.ts';
import { FRONT_END_SKEW_MS, type Instant, instantOf } from '../table/table-clock.ts';

/** Width of the table clock's bounds after one response, without its round trip. */
const BOUNDS_MS = 2_000;
/** Keeps the drift of an unconfirmed estimate below 300 ms. */
const UNCONFIRMED_MS_MAX = 600_000;
/** A larger gap between the local clocks means that one of them was set or stopped. */
const CLOCKS_APART_MS = 100;

/** The table's time in epoch milliseconds. */
export interface Estimate {
  readonly nowMs: number;
  /** Certain lower bound. Without it, `nowMs` may be any time behind, but not further ahead. */
  readonly earliestMs: number | undefined;
}

/**
 * Estimates the table's time as one number. Its `Date` headers are too coarse for a limit per
 * second, so this is the wall clock, corrected only as far as they contradict it.
 */
export class TimeEstimator {
  readonly #runtime: Runtime;
  #offsetMs = 0;
  #confirmed: Instant | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Returns `undefined` if it needs a response first. */
  now(): Estimate | undefined {
    const { clock, time, timeout } = this.#runtime.client;
    const instant = instantOf(clock);
    const guessMs = instant.wallMs + this.#offsetMs;
    const bounds = time.known();
    if (bounds === undefined || bounds.latest - bounds.earliest > BOUNDS_MS + timeout.currentMs) {
      // Every Lambda invocation starts here, and should not need a read before its write.
      return this.#isSteady(instant) ? { nowMs: guessMs, earliestMs: undefined } : undefined;
    }
    const nowMs = corrected(guessMs, bounds.earliest, bounds.latest);
    this.#offsetMs = nowMs - instant.wallMs;
    this.#confirmed = instant;
    return { nowMs, earliestMs: bounds.earliest };
  }

  #isSteady({ monotonicMs, wallMs }: Instant): boolean {
    if (this.#confirmed === undefined) return false;
    const ageMs = monotonicMs - this.#confirmed.monotonicMs;
    const apartMs = Math.abs(wallMs - this.#confirmed.wallMs - ageMs);
    return ageMs <= UNCONFIRMED_MS_MAX && apartMs <= CLOCKS_APART_MS;
  }
}

/** Moves a guess into the range that the headers show if the front ends' clocks are right. */
function corrected(guessMs: number, earliest: number, latest: number): number {
  const from = earliest + FRONT_END_SKEW_MS;
  const to = latest - FRONT_END_SKEW_MS;
  if (guessMs < earliest || guessMs > latest || from > to) return (earliest + latest) / 2;
  return Math.min(Math.max(guessMs, from), to);
}
