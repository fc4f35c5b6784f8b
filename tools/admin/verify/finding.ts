import type { Failed, Failure, Unknown } from '../../../lib/core/table/engine.ts';
import { errorOf, isContention } from '../../../lib/core/table/failure.ts';
import { withTarget } from '../format/shell-command.ts';

/**
 * Result of a check.
 *
 * - `holds`: the table does what Holdfast relies on.
 * - `broken`: it does not.
 * - `skipped`: the check could not run, does not apply to this table, or saw nothing to judge.
 */
export interface Finding {
  readonly kind: 'holds' | 'broken' | 'skipped';
  readonly detail: string;
  /**
   * An outage of the network that is longer than this can cause the same failure on a sound table.
   * Absent for a violation that no outage can cause.
   */
  readonly excusedAboveMs?: number;
}

export const holds = (detail: string): Finding => ({ kind: 'holds', detail });
/**
 * A violation that no outage can cause. `detail` may quote an error of the library, with the command
 * that the error advises.
 */
export const broken = (detail: string): Finding => ({ kind: 'broken', detail: withTarget(detail) });
/** A failure that an outage can cause, if the outage is longer than `excusedAboveMs`. */
export const excusable = (detail: string, excusedAboveMs = 0): Finding => ({
  ...broken(detail),
  excusedAboveMs,
});
export const skipped = (detail: string): Finding => ({ kind: 'skipped', detail });
export const INTERRUPTED: Finding = skipped('the run was interrupted');

/** True if an outage can cause the failure. Throttling and conflicts are the table's own answers. */
export function fitsOutage(failure: Failure): boolean {
  return failure.retryable && !isContention(failure);
}

/** Judges the responses that fail a check. An outage must be able to cause all of them. */
export function failedWith(responses: readonly object[], detail: string): Finding {
  const fits = (response: object) =>
    'failure' in response && fitsOutage(response.failure as Failure);
  return responses.every(fits) ? excusable(detail) : broken(detail);
}

/** True if the table has no requests of this kind. In several regions it has no transactions. */
export function isUnsupported(response: object): boolean {
  return hasReason(response, 'unsupported');
}

export function hasReason(response: object, reason: Failure['reason']): boolean {
  return 'failure' in response && (response.failure as Failure).reason === reason;
}

/** Returns a result that the table has decided. An error proves nothing, so it ends the check. */
export function decided<Result extends object>(result: Result): Exclude<Result, Failed | Unknown> {
  if ('failure' in result) throw errorOf('a request failed', result.failure as Failure);
  return result as Exclude<Result, Failed | Unknown>;
}
