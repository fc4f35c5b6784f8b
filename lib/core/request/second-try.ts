import type { Failure } from '../table/engine.ts';
import type { TableClient } from './client.ts';
import { Pacer } from './pacer.ts';

/** What ends a call that asks only once, so that no later poll corrects its result. */
export interface CallLimits {
  readonly signal?: AbortSignal | undefined;
  readonly stopsInMs: number;
}

/** For work that no `timeoutMs` bounds, such as a step in a transaction's function. */
export const NO_LIMITS: CallLimits = { stopsInMs: Infinity };

/** A call with less time needs it for its next requests, such as the take of another slot. */
const ROUND_TRIPS_MIN = 8;

/**
 * Repeats a check that a call can do without, once. A single fault must not change the call's
 * result, and a lasting fault must not make the call fail. Returns the last failure.
 *
 * @param call `undefined` for a caller that polls or retries anyway, and so needs no second try
 */
export async function tryTwice(
  client: TableClient,
  call: CallLimits | undefined,
  check: () => Promise<Failure | undefined>,
): Promise<Failure | undefined> {
  let failure = await check();
  if (call === undefined || !failure?.retryable) return failure;
  if (call.stopsInMs < ROUND_TRIPS_MIN * client.roundTripMs) return failure;
  const { signal } = call;
  const repeat = async () => {
    if ((await new Pacer(client, { signal }).pause()) && !signal?.aborted) failure = await check();
  };
  // Leave half of the remaining time to the call's next requests. A silent row would otherwise
  // turn the answer of a call with a short `timeoutMs` into a timeout.
  await client.scopes.awaitCleanup(repeat(), { atMostMs: call.stopsInMs / 2 });
  return failure;
}
