/** Checkers for semaphores that are resized, or have more permits than room for holders. */
import { checkPermits, type PermitInterval } from './permits.ts';
import { failed, passed, type Verdict } from './verdict.ts';

const HOLDERS_MAX = 64;

/** The number of permits in the table, until the next size. */
export interface Size {
  readonly permits: number;
  readonly fromMs: number;
}

/** Checks that processes never believed to hold more permits than there were at that time. */
export function checkResizedPermits(
  intervals: readonly PermitInterval[],
  sizes: readonly Size[],
): Verdict<'too-many-permits'> {
  const largest = Math.max(...sizes.map(({ permits }) => permits));
  const missing = sizes.map(({ permits, fromMs }, at) => ({
    holder: `missing at size ${permits}`,
    permits: largest - permits,
    fromMs,
    safeUntilMs: sizes[at + 1]?.fromMs ?? Infinity,
  }));
  return checkPermits([...intervals, ...missing.filter(({ permits }) => permits > 0)], largest);
}

/** A call, and the number of permits that its program declared. */
export interface Declaration {
  readonly name: string;
  readonly permits: number;
  readonly fromMs: number;
  readonly toMs: number;
  /** True if it threw `count-mismatch`, false if it got a permit. */
  readonly isRefused: boolean;
}

/** Checks that calls may declare the sizes that the semaphore has had, and no others. */
export function checkDeclarations(
  calls: readonly Declaration[],
  sizes: readonly Size[],
): Verdict<'size-refused' | 'size-accepted'> {
  for (const { name, permits, fromMs, toMs, isRefused } of calls) {
    const sinceMs = sizes.find((size) => size.permits === permits)?.fromMs ?? Infinity;
    const call = `${name} declared ${permits} permits from ${fromMs} to ${toMs} ms`;
    if (isRefused && sinceMs < fromMs) return failed('size-refused', call);
    if (!isRefused && sinceMs > toMs) return failed('size-accepted', call);
  }
  return passed(calls.length);
}

/** A refused try for one permit, with the status that it returned and the warnings until then. */
export interface Refusal {
  readonly name: string;
  readonly holders: number;
  readonly free: number;
  readonly warnings: readonly string[];
}

/** Checks that a caller whom only the limit on holders keeps out is told about `slots`. */
export function checkLimitWarnings(refusals: readonly Refusal[]): Verdict<'silent-limit'> {
  const limited = refusals.filter(({ holders, free }) => holders >= HOLDERS_MAX && free > 0);
  const silent = limited.find(({ warnings }) => !warnings.some((each) => each.includes('slots')));
  if (silent === undefined) return passed(limited.length);
  return failed('silent-limit', `${silent.name} was refused with ${silent.free} permits free`);
}
