/** The error of a wait whose time has run out before the table said whether it has to wait. */
import { errorOf } from '../table/failure.ts';
import { type AcquireTimeoutError, type HoldfastError, isHoldfastError } from '../util/errors.ts';

const TIMEOUTS = new WeakMap<object, AcquireTimeoutError>();

/** Returns the `store-unavailable` that replaces a timeout, which would suggest another holder. */
export function unansweredError(name: string, timeout: AcquireTimeoutError): HoldfastError {
  const { cause } = timeout;
  const why = cause === undefined ? '' : `; ${cause.message}`;
  const message = `the time was up before the table had answered${why}`;
  const error = errorOf(name, { reason: 'timeout', retryable: false, message, cause });
  TIMEOUTS.set(error, timeout);
  return error;
}

/**
 * Returns the timeout that has ended a wait, with or without an answer. For a call that waits in
 * several steps, and must tell the end of one step's time from the table's own errors.
 */
export function timeoutBehind(error: unknown): AcquireTimeoutError | undefined {
  return isHoldfastError(error, 'acquire-timeout') ? error : TIMEOUTS.get(Object(error));
}
