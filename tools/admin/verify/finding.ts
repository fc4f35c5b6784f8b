import type { Failed, Failure, Unknown } from '../../../lib/core/table/engine.ts';
import { errorOf } from '../../../lib/core/table/failure.ts';
import { withTarget } from '../shell-command.ts';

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

/** Judges the responses that fail a check. An outage explains only failures that may go away. */
export function failedWith(responses: readonly object[], detail: string): Finding {
  const isTransient = (response: object) =>
    'failure' in response && (response.failure as Failure).retryable;
  return responses.every(isTransient) ? excusable(detail) : broken(detail);
}

/** True if the table has no requests of this kind. In several regions it has no transactions. */
export function isUnsupported(response: object): boolean {
  return 'failure' in response && (response.failure as Failure).reason === 'unsupported';
}

/** Returns a result that the table has decided. An error proves nothing, so it ends the check. */
export function decided<Result extends object>(result: Result): Exclude<Result, Failed | Unknown> {
  if ('failure' in result) throw errorOf('a request failed', result.failure as Failure);
  return result as Exclude<Result, Failed | Unknown>;
}
