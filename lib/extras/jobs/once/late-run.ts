/**
 * A stuck or paused run can do its work after its key was canceled, and even after `undo`. This file
 * has the only part of a cancellation that `once` itself needs: such a run lists the key again.
 */
import { GRACE_MS, type Grant } from '../../../core/hold/grant/grant.ts';
import type { Resource } from '../../../core/request/client.ts';
import type { Runtime } from '../../../core/runtime/runtime.ts';
import { warn } from '../../../core/util/warn.ts';
import { recordClient } from '../records.ts';
import { putResult, type Result, resultOf } from './rows.ts';
import { titleOfKey } from './title.ts';

/**
 * Waits for the end of a function that has just become stuck. True if the function has thrown after
 * its lease. Until then, its lock has kept `cancel()` out.
 */
export async function throwsAfterLease(grant: Grant, running: unknown): Promise<boolean> {
  const { time, clock } = grant.row.client;
  const leaseEnd = time.deadlineIn(grant.removableMs - GRACE_MS - clock.monotonicMs());
  try {
    await running;
    return false;
  } catch {
    return time.untilMs(leaseEnd) <= 0;
  }
}

/**
 * Takes a cancellation back to its first step, because `undo` may have missed the work of a late run.
 * Also writes a row that is at that step: the new token refuses a later step that is under way.
 */
export async function reopenCancellation(
  runtime: Runtime,
  resource: Resource,
  found: Result,
): Promise<void> {
  const message =
    `${titleOfKey(resource.name)}: the function was still running when its key was ` +
    'canceled. Call cancel() again to undo its work';
  warn('HOLDFAST_RAN_AFTER_CANCEL', message);
  const { client } = runtime;
  const address = client.addressOf(resource);
  const table = recordClient(runtime, resource, { outlastsMs: 0 });
  const retry = table.loop();
  let seen: Result | undefined = found;
  while (seen?.cancellation) {
    const put = putResult(address, { ...seen, cancellation: 'stored' }, seen, client.time.latest());
    if ((await table.write(put, resultOf)).kind === 'applied') return;
    await retry.refused();
    seen = await table.read(address, resultOf);
  }
}
