import type { Runtime } from '../runtime/runtime.ts';
import type { Failure } from '../table/engine.ts';
import { RESERVE_MS } from '../table/invocation.ts';
import type { Instant } from '../table/table-clock.ts';
import type { Clock } from '../util/clock.ts';

/**
 * Returns the age of something cached, by the clock that has advanced more. The monotonic clock may
 * stop while a function is frozen or a host is suspended, and the wall clock may be set back.
 */
export function ageOf(clock: Clock, since: Instant | undefined): number {
  if (since === undefined) return Number.POSITIVE_INFINITY;
  return Math.max(clock.monotonicMs() - since.monotonicMs, clock.wallMs() - since.wallMs);
}

export const OUT_OF_TIME: Failure = {
  reason: 'timeout',
  retryable: false,
  message: 'no response before the deadline of the invocation',
};

/** Waits for a refresh that several callers share. Returns `undefined` at this one's deadline. */
export function beforeDeadline<Result>(
  { client: { clock, invocations } }: Runtime,
  refresh: Promise<Result>,
): Promise<Result | undefined> {
  const limitMs = invocations.limitMs(undefined, RESERVE_MS.request);
  if (limitMs === undefined) return refresh;
  return new Promise((resolve, reject) => {
    const timer = clock.startTimer(limitMs, () => resolve(undefined));
    void refresh.finally(() => timer.cancel()).then(resolve, reject);
  });
}
