import { failed, passed, type Verdict } from './verdict.ts';

/** A call that got units, in true time. */
export interface AllowedCall {
  readonly calledMs: number;
  readonly returnedMs: number;
  readonly units: number;
  /** True if it may have reserved its units ahead. */
  readonly reserves?: boolean;
}

/** A call of `reset()`, in true time. */
export interface Reset {
  readonly calledMs: number;
  /** Infinite unless it has returned: it may then take effect at any time. */
  readonly returnedMs: number;
}

/** A call of `refund()`, in true time. */
export interface Refund extends Reset {
  readonly units: number;
}

/** A call of `pause()` that has returned, in true time. */
export interface Pause {
  readonly calledMs: number;
  readonly returnedMs: number;
  readonly durationMs: number;
}

export interface RateBound {
  readonly limit: number;
  readonly perMs: number;
  readonly burst: number;
  /** Largest error of a caller's estimate of the time. */
  readonly errorMs: number;
}

/** Checks every period for more units than a token bucket, its resets and its refunds allow. */
export function checkRate(
  calls: readonly AllowedCall[],
  bound: RateBound,
  resets: readonly Reset[] = [],
  refunds: readonly Refund[] = [],
): Verdict<'too-many'> {
  const { limit, perMs, burst, errorMs } = bound;
  // A reset doesn't cancel reservations, so they come on top of the full bucket.
  const byReturn = calls
    .filter((call) => !call.reserves || countResets(resets, call.calledMs, call.returnedMs) === 0)
    .sort((a, b) => a.returnedMs - b.returnedMs);
  for (const { calledMs: fromMs } of byReturn) {
    let units = 0;
    for (const call of byReturn) {
      if (call.calledMs < fromMs) continue;
      units += call.units;
      const buckets = 1 + countResets(resets, fromMs, call.returnedMs);
      const refillMs = call.returnedMs - fromMs + buckets * 2 * errorMs;
      const refunded = during(refunds, fromMs, call.returnedMs).reduce(
        (sum, it) => sum + it.units,
        0,
      );
      const most = buckets * burst + refunded + (refillMs * limit) / perMs;
      if (units <= most) continue;
      return failed('too-many', `${units} units from ${fromMs} to ${call.returnedMs}, not ${most}`);
    }
  }
  return passed(byReturn.length);
}

/** Checks that no call that starts after a pause gets units before its end, or a reset. */
export function checkPauses(
  calls: readonly AllowedCall[],
  { errorMs }: RateBound,
  pauses: readonly Pause[],
  resets: readonly Reset[],
): Verdict<'not-paused'> {
  for (const pause of pauses) {
    const endMs = pause.calledMs + pause.durationMs - 2 * errorMs;
    for (const { calledMs, returnedMs } of calls) {
      if (calledMs < pause.returnedMs || returnedMs >= endMs) continue;
      if (countResets(resets, pause.calledMs, returnedMs) > 0) continue;
      return failed('not-paused', `units at ${returnedMs}, in a pause until ${endMs}`);
    }
  }
  return passed(pauses.length);
}

function countResets(resets: readonly Reset[], fromMs: number, toMs: number): number {
  return during(resets, fromMs, toMs).length;
}

/** Returns the calls that may have taken effect in a period. */
export function during<Call extends Reset>(
  calls: readonly Call[],
  fromMs: number,
  toMs: number,
): Call[] {
  return calls.filter(({ calledMs, returnedMs }) => calledMs <= toMs && returnedMs >= fromMs);
}
