/** Tells the errors that an outage can cause from those that show a violation. */
import { failureOf } from '../../../lib/core/table/failure.ts';
import { type HoldfastErrorCode, isHoldfastError } from '../../../lib/core/util/errors.ts';
import { SpoiledError } from './faults.ts';
import { broken, excusable, type Finding, fitsOutage } from './finding.ts';

/** The codes with which the library gives up on a table that it can't reach. */
const GIVING_UP: readonly HoldfastErrorCode[] = [
  'store-unavailable',
  'outcome-unknown',
  'clock-unknown',
  'acquire-timeout',
  'transaction-timeout',
];

/** Returns the finding of a check that has failed because of `error`. */
export function judgeError(error: unknown, detail: string = String(error)): Finding {
  return canOutageCause(error) ? excusable(detail) : broken(detail);
}

/**
 * Runs the rest of a check. An error that an outage may excuse doesn't replace a violation that the
 * check has seen by then.
 */
export function keepingViolation(
  violationSoFar: () => Finding | undefined,
  rest: () => Promise<Finding>,
): Promise<Finding> {
  return rest().catch((error) => {
    const violation = canOutageCause(error) ? violationSoFar() : undefined;
    if (violation === undefined) throw error;
    return violation;
  });
}

function canOutageCause(error: unknown): boolean {
  const failure = error instanceof SpoiledError ? error.failure : failureOf(error);
  // The library aborts a request when the time of its call is up.
  if (failure !== undefined) return fitsOutage(failure) || failure.reason === 'aborted';
  if (error instanceof SpoiledError) return true;
  // A holder that is cut off sees its lease end before anybody may take its lock.
  if (isHoldfastError(error, 'hold-ended')) {
    return ['not-renewed', 'expired', 'paused'].includes(error.reason);
  }
  if (isHoldfastError(error)) return GIVING_UP.includes(error.code);
  const { name, $metadata } = Object(error) as Error & { $metadata?: { httpStatusCode?: number } };
  if (name === 'CredentialsProviderError' || name === 'TokenProviderError') return true;
  if ($metadata === undefined) return false;
  // A request of the SDK has failed. A status of 4xx is the service's own decision.
  const { httpStatusCode = 0 } = $metadata;
  return httpStatusCode < 400 || httpStatusCode >= 500;
}
