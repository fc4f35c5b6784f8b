import type { Failure } from '../table/engine.ts';
import { errorOf } from '../table/failure.ts';
import { deriveAbort, onAbort, raceAbort } from '../util/abort.ts';
import { deriveDeadline, type Timer } from '../util/clock.ts';
import { checkWait, type WaitOptions } from '../util/option-checks.ts';
import type { Runtime } from './runtime.ts';

const OUT_OF_TIME: Failure = {
  reason: 'timeout',
  retryable: false,
  message: 'not finished within timeoutMs',
};

/** Gives a call's first attempt the time of one request, so that 0 still gets what is free. */
export function firstAttemptMs({ client }: Runtime, timeoutMs: number | undefined) {
  return timeoutMs === undefined ? undefined : Math.max(timeoutMs, client.requestTimeoutMs);
}

/**
 * Runs a call that only waits for the table, on the terms of its `timeoutMs` and `signal`. The
 * signal of `work` also aborts with `closing`, and must keep it from sending further requests.
 *
 * @param options other options are not looked at
 * @throws the error of `work`, `store-unavailable`, or the signal's reason
 */
export async function withPatience<Result>(
  runtime: Runtime,
  name: string,
  options: WaitOptions | undefined,
  work: (signal: AbortSignal) => Promise<Result>,
  closing = runtime.closing,
): Promise<Result> {
  const { timeoutMs, signal } = options ?? {};
  if (timeoutMs === undefined && signal === undefined) return work(closing);
  checkWait({ timeoutMs, signal });
  signal?.throwIfAborted();
  const limitMs = firstAttemptMs(runtime, timeoutMs);
  const timedOut = () => errorOf(name, OUT_OF_TIME);
  const patience = deriveDeadline(runtime.client.clock, limitMs, timedOut, signal);
  const stop = deriveAbort(patience.signal, closing);
  try {
    return await raceAbort(work(stop.signal), patience.signal, () => undefined);
  } finally {
    stop.dispose();
    patience.dispose();
  }
}

/**
 * Runs work that must find out how it ended when `stop` aborts, because a write may have been
 * applied. That gets the time of one request. Then the signal of `work` aborts, and the call ends.
 *
 * @param inDoubt makes the error for an outcome that is still not known
 */
export async function withTimeToSettle<Result>(
  { client: { clock, requestTimeoutMs } }: Runtime,
  stop: AbortSignal,
  inDoubt: () => unknown,
  work: (late: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const late = new AbortController();
  let timer: Timer | undefined;
  const stopListening = onAbort([stop], () => {
    timer = clock.startTimer(requestTimeoutMs, () => late.abort(inDoubt()));
  });
  try {
    return await raceAbort(work(late.signal), late.signal, () => undefined);
  } finally {
    stopListening();
    timer?.cancel();
  }
}
