/**
 * A stuck or paused run can do its work after its key was canceled, and even after `undo`. This file
 * has the only part of a cancellation that `once` itself needs: such a run lists the key again.
 */
import { GRACE_MS, type Grant } from '../../../core/hold/grant/grant.ts';
import { warn } from '../../../core/util/warn.ts';
import type { KeyState } from './key-state.ts';
import type { KeyStore } from './key-store.ts';
import { trackRecord } from './late-records.ts';
import type { Result } from './rows.ts';

/** A stuck function that throws stores nothing, so only a read can show it a cancellation. */
export async function checkLateThrow(
  shared: KeyState,
  grant: Grant,
  running: unknown,
): Promise<void> {
  if (!(await throwsAfterLease(grant, running))) return;
  const { store } = shared;
  const check = shared
    .readAfterTake(store.retrying({ stage: 'begun' }))
    .then((result) => result?.cancellation && reopenCancellation(store, result));
  await trackRecord(store.runtime, check);
}

/**
 * Waits for the end of a function that has just become stuck. True if the function has thrown after
 * its lease. Until then, its lock has kept `cancel()` out.
 */
async function throwsAfterLease(grant: Grant, running: unknown): Promise<boolean> {
  const { time, clock } = grant.row.client;
  const leaseEnd = time.deadlineIn(grant.removableMs - GRACE_MS - clock.monotonicMs());
  try {
    await running;
    return false;
  } catch {
    return time.untilMs(leaseEnd) <= 0;
  }
}

/** Takes a cancellation back to its first step, because `undo` may have missed a late run's work. */
export function reopenCancellation(store: KeyStore, found: Result): Promise<void> {
  const message =
    `${store.title}: the function was still running when its key was canceled. ` +
    'Call cancel() again to undo its work';
  warn('HOLDFAST_RAN_AFTER_CANCEL', message);
  return trackRecord(store.runtime, writeFirstStep(store, found));
}

/** Also writes a row that is at that step: the new token refuses a later step that is under way. */
async function writeFirstStep(store: KeyStore, found: Result): Promise<void> {
  const table = store.retrying({ outlastsMs: 0 });
  const retry = table.loop();
  let seen: Result | undefined = found;
  while (seen?.cancellation) {
    const { kind } = await store.write(table, { ...seen, cancellation: 'stored' }, seen);
    if (kind === 'applied') return;
    await retry.refused();
    seen = await store.readAfterTake(table);
  }
}
