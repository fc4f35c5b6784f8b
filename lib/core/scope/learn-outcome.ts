import { onAbort, raceAbort } from '../util/abort.ts';
import type { Timer } from '../util/clock.ts';
import type { Call } from './call.ts';
import { KINDS } from './kinds.ts';

/**
 * Runs work that must learn its outcome even after the call has stopped, because a write may have
 * been applied. After the stop, the work gets one request timeout, and then `late` aborts. To get
 * time for a further request, the work calls `prolong` after each response.
 *
 * @param inDoubt makes the error for an outcome that is still not known
 */
export function learnOutcome<Result>(
  call: Call,
  inDoubt: () => unknown,
  work: (late: AbortSignal, prolong: () => void) => Promise<Result>,
): Promise<Result> {
  const { clock, requestTimeoutMs } = call.host;
  const stop = KINDS[call.kind].timeout === 'bounds the wait' ? call.expired : call.signal;
  const late = new AbortController();
  let timer: Timer | undefined;
  const prolong = () => {
    if (!stop.aborted || late.signal.aborted) return;
    timer?.cancel();
    timer = clock.startTimer(requestTimeoutMs, () => late.abort(inDoubt()));
  };
  const stopListening = onAbort([stop], prolong);
  const outcome = raceAbort(work(late.signal, prolong), late.signal);
  call.outcome = outcome;
  return outcome.finally(() => {
    stopListening();
    timer?.cancel();
  });
}
