/** Lets a reader on its fallback look whether an outage is over, without sitting it out again. */
import type { Runtime } from '../runtime/runtime.ts';
import type { TableClient } from '../table/client.ts';
import { failureOf, isOutage } from '../table/failure.ts';
import { ageOf } from '../util/clock.ts';
import type { DocumentCall } from './document-call.ts';
import type { FailedRead } from './last-reads.ts';

/** After this long, one failed read is no reason to take the next fault for the same outage. */
const SAME_OUTAGE_MS = 900_000;
/** Length of a recheck in request timeouts: time for a lost request and its retry, and no third. */
const RECHECK_TIMEOUTS = 1.9;

/** Returns `failed` if it has shown an outage, and nothing suggests that the outage has ended. */
export function lastingOutage(
  { clock, history }: TableClient,
  failed: FailedRead | undefined,
): FailedRead | undefined {
  if (failed?.responses !== history.responses) return undefined;
  const { error, at, hadTimeout, continuesOutage } = failed;
  if (!isOutage(error) || failureOf(error)?.reason === 'throttled') return undefined;
  // A read with a timeout may have failed because of a single lost request.
  const isConclusive = !hadTimeout && ageOf(clock, at) < SAME_OUTAGE_MS;
  return isConclusive || continuesOutage ? failed : undefined;
}

/**
 * Awaits `reading`, but ends its call with the error of `outage` if the table still doesn't respond.
 * After any response, even a late or a throttled one, the read takes as long as it needs.
 */
export function recheck(
  { client, platform }: Runtime,
  outage: FailedRead,
  call: DocumentCall,
  reading: Promise<void>,
): Promise<void> {
  const { clock, history, timeout } = client;
  const { frozenMs } = platform.awakeClock;
  const timer = clock.startTimer(RECHECK_TIMEOUTS * timeout.currentMs, () => {
    // A function that was frozen has not given the table its time.
    const wasFrozen = platform.awakeClock.frozenMs > frozenMs;
    if (!wasFrozen && history.responses === outage.responses) call.abort(outage.error);
  });
  return reading.finally(() => timer.cancel());
}
