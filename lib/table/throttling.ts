import type { TableClient } from './client.ts';
import { failureOf } from './failure.ts';
import { OUTAGE_MAX_MS, RetryLoop } from './retry-loop.ts';

/**
 * Repeats `work` for another 30 seconds if it gives up on a throttled key. That serves a crowd that
 * starts together, and still reports an outage quickly.
 */
export async function outlastThrottling<Result>(
  client: TableClient,
  name: string,
  signal: AbortSignal,
  work: () => Promise<Result>,
): Promise<Result> {
  const retry = new RetryLoop(client, name, OUTAGE_MAX_MS.wait, signal);
  while (true) {
    try {
      return await work();
    } catch (error) {
      const failure = failureOf(error);
      if (failure?.reason !== 'throttled') throw error;
      await retry.backOffOrThrow(failure);
    }
  }
}
