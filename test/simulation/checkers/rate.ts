import { failed, passed, type Verdict } from './verdict.ts';

/** A call that got units, in true time. */
export interface AllowedCall {
  readonly calledMs: number;
  readonly returnedMs: number;
  readonly units: number;
}

export interface RateBound {
  readonly limit: number;
  readonly perMs: number;
  readonly burst: number;
  /** Largest error of a caller's estimate of the time. */
  readonly errorMs: number;
}

/** Checks every period for more units than a token bucket allows. */
export function checkRate(calls: readonly AllowedCall[], bound: RateBound): Verdict<'too-many'> {
  const { limit, perMs, burst, errorMs } = bound;
  const byReturn = calls.toSorted((a, b) => a.returnedMs - b.returnedMs);
  for (const { calledMs: fromMs } of calls) {
    let units = 0;
    for (const call of byReturn) {
      if (call.calledMs < fromMs) continue;
      units += call.units;
      const most = burst + ((call.returnedMs - fromMs + 2 * errorMs) * limit) / perMs;
      if (units <= most) continue;
      return failed('too-many', `${units} units from ${fromMs} to ${call.returnedMs}, not ${most}`);
    }
  }
  return passed(calls.length);
}
