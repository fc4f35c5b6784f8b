import { ITEMS_MAX } from '../limits.ts';

/**
 * Bounds on the time that the functions of one commit may run. Slow functions get smaller commits,
 * or a timeout or one conflict would cost all their work.
 */
const RUNNING_MS = { most: 250, least: 10 };
/**
 * Conflicts in a row after which even quick functions get a smaller commit. One tireless rival also
 * causes dozens, and against that rival a small commit has no better chance than a large one.
 */
const CONFLICTS_PER_HALVING = 32;

/** Conflicts in a row after which quick functions no longer share a commit with a slow one. */
const CONFLICTS_BESIDE_SLOW = 8;
/** Round trips for this commit, and for the next batch's reads and commit, with one to spare. */
const TRIPS_OF_TWO_COMMITS = 5;

/**
 * True if a function as slow as the last would outlast the call. The finished runs must then be
 * committed first. Otherwise the timeout would discard them, in every repetition of the call. False
 * if a second commit might not fit, because quick functions after the slow one would then fail.
 *
 * @param stepMs time of the last function, without its reads
 * @param stopsInMs time until the call's timeout, or its invocation's deadline
 */
export function wouldOutlastCall(stepMs: number, stopsInMs: number, roundTripMs: number): boolean {
  const twoCommitsMs = Math.max(RUNNING_MS.most, TRIPS_OF_TWO_COMMITS * roundTripMs);
  return stopsInMs > twoCommitsMs && stepMs > stopsInMs;
}

/** What one attempt at a group commit takes on. */
export interface BatchSize {
  readonly inputs: number;
  /** Time of the functions, without the first unless {@link BatchMax.isRemainder}. */
  readonly runningMs: number;
}

/** The limits of the next attempt. */
export interface BatchMax extends BatchSize {
  /** True to end the batch before a function that {@link wouldOutlastCall}. */
  readonly endsBeforeTimeout: boolean;
  /** True if the previous batch was committed early, because time was running out. */
  readonly isRemainder: boolean;
  /** The previous batch of the call, which shows how far to read ahead. */
  readonly last: Built | undefined;
}

/** What an attempt has run. */
export interface Built extends BatchSize {
  /** Time of each function. */
  readonly durationsMs: readonly number[];
  /** True if the batch has ended before a function that {@link wouldOutlastCall}. */
  readonly hasEndedEarly: boolean;
  /** True if inputs after the first have read items of their own. */
  readonly hasOwnReads: boolean;
}

/**
 * Limits the size of the next group commit. A commit must fit between two writes of a rival, so
 * conflicts shrink it, down to one input, which has the chances of a `transact`.
 */
export class BatchLimits {
  #inputs = ITEMS_MAX;
  #runningMs = RUNNING_MS.most;
  #conflicts = 0;
  #hasCommitted = false;
  #hasRival = false;
  #isRemainder = false;
  #last: Built | undefined;

  get max(): BatchMax {
    return {
      inputs: this.#runningMs === 0 ? 1 : this.#inputs,
      runningMs: this.#runningMs,
      // A call that has stored something gets on in any case. Beside a rival, a further small
      // commit would only make the rival discard its slow functions.
      endsBeforeTimeout: !(this.#hasCommitted && this.#hasRival),
      isRemainder: this.#isRemainder,
      last: this.#last,
    };
  }

  /** Takes note of a commit that was applied. */
  grow(built: Built): void {
    this.#last = built;
    this.#inputs = Math.min(ITEMS_MAX, 2 * this.#inputs);
    this.#runningMs = Math.min(RUNNING_MS.most, Math.max(RUNNING_MS.least, 2 * this.#runningMs));
    this.#conflicts = 0;
    this.#hasCommitted = true;
    this.#isRemainder = built.hasEndedEarly;
  }

  /** Takes note of an attempt of this size that has ended in a conflict. */
  shrink(built: Built): void {
    const { inputs, runningMs, durationsMs } = built;
    this.#last = built;
    this.#conflicts += 1;
    this.#hasRival = true;
    this.#isRemainder = false;
    // If one function takes most of the time, the quick functions may go on sharing its commit for
    // a few conflicts. That function would take about as long in a commit of its own.
    const totalMs = durationsMs.reduce((sum, ms) => sum + ms, 0);
    const isOneSlow = totalMs < 1.5 * Math.max(...durationsMs);
    const mayStay = durationsMs.length > 1 && isOneSlow && this.#conflicts < CONFLICTS_BESIDE_SLOW;
    // After a large overrun, commit a single input. The time limit is checked only after each
    // function, so halving the limit wouldn't keep a slow function out of the commit.
    const isOverrun = runningMs >= 2 * this.#runningMs && !mayStay;
    this.#runningMs = isOverrun ? 0 : Math.max(RUNNING_MS.least, this.#runningMs / 2);
    if (this.#conflicts % CONFLICTS_PER_HALVING === 0) this.#inputs = Math.ceil(inputs / 2);
  }

  shrinkToOne(): void {
    this.#inputs = 1;
  }
}
