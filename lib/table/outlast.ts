import { isHoldfastError } from '../util/errors.ts';
import type { TableClient } from './client.ts';
import { failureOf } from './failure.ts';
import { RetryLoop } from './retry-loop.ts';

/**
 * True if a long-running call goes on after this error: an outage, or credentials that have expired.
 * Before the instance's first response nothing is, because the setup is probably wrong.
 */
export function isPassingFault(client: TableClient, error: unknown): boolean {
  const isExpiry = isHoldfastError(error, 'access-denied') && failureOf(error)?.retryable === true;
  return client.hasResponded && (isExpiry || isHoldfastError(error, 'store-unavailable'));
}

/**
 * Repeats a step of a long-running call for as long as it fails with passing faults.
 *
 * @throws any other error, the signal's reason, or the last fault at the invocation's deadline
 */
export async function outlast<Result>(
  client: TableClient,
  signal: AbortSignal,
  step: () => Promise<Result>,
): Promise<Result> {
  const retry = new RetryLoop(client, 'a long-running call', {}, signal);
  while (true) {
    signal.throwIfAborted();
    try {
      return await step();
    } catch (error) {
      if (!isPassingFault(client, error) || !(await retry.pause())) throw error;
    }
  }
}
