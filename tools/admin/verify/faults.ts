/**
 * Keeps faults out of verdicts. A sound table sometimes responds with a 500, throttles, or loses a
 * connection. A request that is safe to send twice is then sent again. Otherwise the check is
 * spoiled, and begins anew with other rows.
 */
import type { Engine, Failure } from '../../../lib/core/table/engine.ts';
import { type Clock, sleep } from '../../../lib/core/util/clock.ts';
import { intercept } from '../../../lib/testing/intercept.ts';
import type { Finding } from './finding.ts';

/** One pause before each further attempt. A fault that outlasts them all fails its check. */
const PAUSES_MS = [100, 500] as const;
/** Long enough for the 2 MB that the check of throttling uploads at once, on a slow line. */
const RESPONSE_MS_MAX = 120_000;

/**
 * A fault has left a check unable to judge. A check that has seen a violation must return that
 * finding instead, because the violation may not show again.
 */
export class SpoiledError extends Error {
  override readonly name = 'SpoiledError';
  /** The fault, if a response of the table has reported it. */
  readonly failure: Failure | undefined;

  constructor(message: string, failure?: Failure) {
    super(message);
    this.failure = failure;
  }
}

/** Returns the transient fault that a response, or one of its items, reports. */
export function faultOf(response: object): Failure | undefined {
  type Part = { readonly failure?: Failure } | undefined;
  const { items = [], reasons = [] } = response as Partial<Record<'items' | 'reasons', Part[]>>;
  return [response as Part, ...items, ...reasons]
    .map((part) => part?.failure)
    .find((failure) => failure?.retryable === true && failure.reason !== 'access-denied');
}

/**
 * Sends a request again while it meets a fault, and returns the last response. The request must be
 * harmless if an earlier copy was applied, or is applied later.
 *
 * @param expected a failure with this reason is returned at once, because the check looks for it
 */
export async function resending<Response extends object>(
  clock: Clock,
  send: () => Promise<Response>,
  expected?: Failure['reason'],
): Promise<Response> {
  for (const pauseMs of PAUSES_MS) {
    const response = await send();
    const fault = faultOf(response);
    if (fault === undefined || fault.reason === expected) return response;
    await sleep(clock, pauseMs);
  }
  return send();
}

/** Runs a check again while it throws {@link SpoiledError}. Any finding is final. */
export async function repeatIfSpoiled(
  clock: Clock,
  check: () => Promise<Finding>,
): Promise<Finding> {
  for (const pauseMs of PAUSES_MS) {
    try {
      return await check();
    } catch (error) {
      if (!(error instanceof SpoiledError)) throw error;
    }
    await sleep(clock, pauseMs);
  }
  return check();
}

/** Ends requests that get no response. The library's own requests bring a signal for that. */
export function withTimeouts(engine: Engine, clock: Clock): Engine {
  return intercept(engine, async (call, next) => {
    if (call.options?.signal !== undefined) return next();
    const timeout = new AbortController();
    const timer = clock.startTimer(RESPONSE_MS_MAX, () => timeout.abort());
    const response = await next({ ...call, options: { ...call.options, signal: timeout.signal } });
    timer.cancel();
    if (!('failure' in response && timeout.signal.aborted)) return response;
    const message = `no response for ${RESPONSE_MS_MAX / 1_000} s`;
    return { ...response, failure: { reason: 'timeout', retryable: true, message } };
  });
}
