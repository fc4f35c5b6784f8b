/** Tells the errors that an outage can cause from those that show a violation. */
import { failureOf } from '../../../lib/core/table/failure.ts';
import { type HoldfastErrorCode, isHoldfastError } from '../../../lib/core/util/errors.ts';
import { SpoiledError } from './faults.ts';
import { broken, excusable, type Finding } from './finding.ts';

/** The codes with which the library gives up on a table that it can't reach. */
const GIVING_UP: readonly HoldfastErrorCode[] = [
  'store-unavailable',
  'outcome-unknown',
  'clock-unknown',
  'acquire-timeout',
  'transaction-timeout',
  'transaction-conflict',
];

/** Returns the finding of a check that has failed because of `error`. */
export function judgeError(error: unknown, detail: string = String(error)): Finding {
  return canOutageCause(error) ? excusable(detail) : broken(detail);
}

function canOutageCause(error: unknown): boolean {
  if (error instanceof SpoiledError) return true;
  // A holder that is cut off sees its lease end before anybody may take its lock.
  if (isHoldfastError(error, 'hold-ended')) {
    return ['not-renewed', 'expired', 'paused'].includes(error.reason);
  }
  if (isHoldfastError(error)) {
    return GIVING_UP.includes(error.code) || failureOf(error)?.retryable === true;
  }
  const { name, $metadata } = Object(error) as Error & { $metadata?: { httpStatusCode?: number } };
  if (name === 'CredentialsProviderError' || name === 'TokenProviderError') return true;
  if ($metadata === undefined) return false;
  // A request of the SDK has failed. A status of 4xx is the service's own decision.
  const { httpStatusCode = 0 } = $metadata;
  return httpStatusCode < 400 || httpStatusCode >= 500;
}
