import { failed, passed, type Verdict } from './verdict.ts';

/** Interval of true time in which a process believed that it was the holder. */
export interface HeldInterval {
  readonly holder: string;
  readonly token: number;
  /** Time at which the holder's code got the hold. */
  readonly fromMs: number;
  /** Time of the holder's own deadline, or of its release if that was earlier. */
  readonly safeUntilMs: number;
}

/**
 * Checks that no two processes ever believed to be the holder at the same time, in true time.
 *
 * This only holds if clock drift is bounded and holders stop at their deadlines. If the simulator
 * breaks these bounds, the check must fail, and only fencing helps. Counts intervals as facts.
 * O(n log n).
 */
export function checkExclusion(intervals: readonly HeldInterval[]): Verdict<'two-holders'> {
  const byStart = intervals.toSorted(
    (a, b) => a.fromMs - b.fromMs || a.safeUntilMs - b.safeUntilMs,
  );
  // Compare with the interval that ends last, which is not always the previous one.
  let longest: HeldInterval | undefined;
  for (const next of byStart) {
    if (longest !== undefined && next.fromMs < longest.safeUntilMs) {
      const together = Math.min(longest.safeUntilMs, next.safeUntilMs) - next.fromMs;
      return failed(
        'two-holders',
        `${say(longest)}, and ${say(next)}: ${together} ms at the same time`,
      );
    }
    if (longest === undefined || next.safeUntilMs > longest.safeUntilMs) longest = next;
  }
  return passed(intervals.length);
}

function say({ holder, token, fromMs, safeUntilMs }: HeldInterval): string {
  const times = `from ${fromMs} to ${safeUntilMs} ms`;
  return `${holder} (token ${token}) took itself for the holder ${times}`;
}
