/**
 * Finds the events of a scheduled function's failed runs. The history lacks the text of an event's
 * `time`, and a wrong guess would repeat a payment. So each guess is checked against the keys.
 */
import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import { onceControl } from '../../../../lib/extras/jobs/once/once-control.ts';
import { keyOfEvent, schedulerTime } from '../../../../lib/extras/jobs/schedule/function-events.ts';
import { failedDueTimes } from '../../../../lib/extras/jobs/schedule/retryable.ts';
import type { ScheduleStatus } from '../../../../lib/extras/jobs/schedule/status.ts';
import { escaped, isoTime } from '../../../admin/format/text.ts';

/** Returns a line for each failed run, oldest first: its event as JSON, or where to find that. */
export function listFailedEvents(
  holdfast: Holdfast,
  schedule: string,
  status: ScheduleStatus,
): Promise<readonly string[]> {
  const lines = failedDueTimes(status).map(async (dueAt) => {
    // The status is worth printing even if the keys can't be read.
    const time = await findSpelling(holdfast, schedule, dueAt).catch(() => undefined);
    return time === undefined
      ? `The event of ${isoTime(dueAt)} is unknown. Take it from your logs or dead-letter queue.`
      : escaped(JSON.stringify({ schedule, time }));
  });
  return Promise.all(lines);
}

async function findSpelling(
  holdfast: Holdfast,
  schedule: string,
  dueAt: number,
): Promise<string | undefined> {
  for (const time of new Set([schedulerTime(dueAt), isoTime(dueAt)])) {
    const key = await onceControl(holdfast, keyOfEvent(schedule, time)).status();
    if (key !== undefined) return time;
  }
  return undefined;
}
