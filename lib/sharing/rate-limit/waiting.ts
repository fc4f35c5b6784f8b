import type { TableClient } from '../../table/client.ts';
import { RetryLoop } from '../../table/retry-loop.ts';
import { sleep } from '../../util/clock.ts';
import type { Bucket, BucketOutcome, BucketRequest } from './bucket.ts';

/** Bounds the time for which the reservations of callers that have died can block a key. */
export const RESERVATION_MS_MAX = 60_000;
/** Spreads waiters without a reservation, which are all told the same time. */
const POLLING = { firstMs: 250, longestMs: 10_000 };

/** A call that waits for units. */
export interface Waiter extends Omit<BucketRequest, 'reserveUntilMs' | 'coolsDown'> {
  /** Its deadline, on the monotonic clock. */
  readonly endMs: number;
  /** How far ahead it may reserve units. */
  readonly aheadMs: number;
  readonly timedOut: () => Error;
}

/** Returns when the waiter may use its units. */
export async function waitForUnits(
  client: TableClient,
  bucket: Bucket,
  waiter: Waiter,
): Promise<void> {
  const { clock } = client;
  const { costUs, endMs, aheadMs, retry, signal, timedOut } = waiter;
  const leftMs = () => Math.max(0, endMs - clock.monotonicMs());

  async function ask(): Promise<BucketOutcome> {
    const reserveUntilMs = Math.min(endMs, clock.monotonicMs() + aheadMs);
    const outcome = await bucket.take({ ...waiter, reserveUntilMs, coolsDown: false });
    retry.progressed();
    if (!outcome.isTaken && dueInMs(outcome) > leftMs()) throw timedOut();
    return outcome;
  }

  async function poll(): Promise<BucketOutcome> {
    const polling = new RetryLoop(client, 'polling', { backoff: POLLING });
    while (true) {
      const outcome = await ask();
      if (outcome.isTaken) return outcome;
      const untilDueMs = dueInMs(outcome) - aheadMs;
      const { trustedForMs } = bucket.known;
      const pauseMs =
        untilDueMs > trustedForMs
          ? trustedForMs + 1 // a reset may bring the units sooner
          : untilDueMs + (bucket.isContended ? polling.nextPauseMs() : 0);
      await sleep(clock, Math.min(Math.max(1, pauseMs), leftMs()), signal);
    }
  }

  while (true) {
    let outcome = await ask();
    if (!outcome.isTaken) {
      const caller = { signal, timedOut, timeoutMs: endMs === Infinity ? undefined : leftMs() };
      outcome = await bucket.inLine(costUs, aheadMs, (line) => line.queue(caller, poll));
    }
    if (outcome.dueInUs <= 0) return;
    await sleep(clock, dueInMs(outcome), signal);
    signal.throwIfAborted();
    if (!(await bucket.isPausedAt(outcome.dueAt, signal))) return;
  }
}

function dueInMs({ dueInUs }: BucketOutcome): number {
  return Math.ceil(dueInUs / 1_000);
}
