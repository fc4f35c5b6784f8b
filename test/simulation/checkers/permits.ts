import { failed, passed, type Verdict } from './verdict.ts';

/** Interval of true time in which a process believed that it held permits. */
export interface PermitInterval {
  readonly holder: string;
  readonly permits: number;
  readonly fromMs: number;
  readonly safeUntilMs: number;
}

/**
 * Checks that processes never believed to hold more than `limit` permits in total, in true time.
 * Only holds if clock drift is bounded. Counts intervals as facts. O(n log n).
 */
export function checkPermits(
  intervals: readonly PermitInterval[],
  limit: number,
): Verdict<'too-many-permits'> {
  const changes = intervals
    .filter(({ fromMs, safeUntilMs }) => safeUntilMs > fromMs)
    .flatMap((interval) => [
      { atMs: interval.fromMs, permits: interval.permits, interval },
      { atMs: interval.safeUntilMs, permits: -interval.permits, interval },
    ])
    // At equal times, ends come before beginnings.
    .toSorted((a, b) => a.atMs - b.atMs || a.permits - b.permits);
  const held = new Set<PermitInterval>();
  let sum = 0;
  for (const { atMs, permits, interval } of changes) {
    sum += permits;
    if (permits > 0) held.add(interval);
    else held.delete(interval);
    if (sum <= limit) continue;
    const who = [...held].map(({ holder, permits: count }) => `${holder}: ${count}`).join(', ');
    return failed('too-many-permits', `${sum} of ${limit} at ${atMs} ms: ${who}`);
  }
  return passed(intervals.length);
}
