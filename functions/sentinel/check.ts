import { DEFAULT_SWEEP_MS } from '../../lib/group/options.ts';
import { rosterOf } from '../../lib/group/roster.ts';
import { isPresent } from '../../lib/group/rows.ts';
import type { Runtime } from '../../lib/runtime/runtime.ts';
import type { Check } from './queue.ts';

/** The numbers of a chain rely on at most one message a second. */
const DELAY_MIN_MS = 1_000;

/** What a check has left behind in a group. */
export interface CheckResult {
  /** True if the group has no member, and every departure has been announced. */
  readonly isEmpty: boolean;
  /** Set if a departure is still to be announced, so that the next check has to come early. */
  readonly followUp?: { readonly delayMs: number; readonly unfinishedSweep: number };
}

/**
 * Removes the dead members of a group, unless a process has swept within half an interval, as the
 * group's followers do.
 *
 * Dead members can remain: a sweep spares most members if many seem dead at once, and another
 * process's sweep may have come too early, or crashed. The follow-up is then due half an interval
 * after that sweep. Waiting a whole interval would report those deaths later than promised.
 *
 * @throws HoldfastError if the table does not respond
 */
export async function checkGroup(
  runtime: Runtime,
  { group, unfinishedSweep }: Check,
  intervalMs: number,
): Promise<CheckResult> {
  const { store, sweeper } = rosterOf(runtime, group);
  const { state } = await store.table.send(() => store.poller.fresh());
  // A follow-up has waited in the queue already. The table's clock is too coarse to confirm that.
  const hasWaited = state.head.sweeps === unfinishedSweep;
  await sweeper.sweepForSentinel(hasWaited ? 0 : intervalMs / 2);

  // A row keeps its details until the departure is announced. An ended session doesn't show that:
  // a process that takes over a dead member's lock ends the session, and announces nothing.
  const rows = (await store.memberRows()).filter((row) => row.member !== undefined);
  const { earliest, latest } = runtime.client.time.now();
  if (rows.every((row) => isPresent(row) && row.expiresAt >= earliest)) {
    return { isEmpty: rows.length === 0 };
  }
  const { sweeps, sweptAt } = (store.poller.state ?? state).head;
  // After an outage, living members get at least as long to come back as followers give them.
  const graceMs = Math.max(intervalMs / 2, DEFAULT_SWEEP_MS);
  // Without the table's time nothing can be swept, so an early check would only cost requests.
  const leftMs = runtime.client.time.isKnown ? sweptAt + graceMs - latest : graceMs;
  const delayMs = Math.ceil(Math.min(graceMs, Math.max(DELAY_MIN_MS, leftMs)));
  return { isEmpty: false, followUp: { delayMs, unfinishedSweep: sweeps } };
}
