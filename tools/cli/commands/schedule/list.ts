import { healthOf, outcomeOf } from '../../../admin/format/schedules.ts';
import { columns, relativeTime } from '../../../admin/format/text.ts';
import type { Overview } from '../../../admin/scan/overview.ts';
import type { Context } from '../../context.ts';
import type { CommandResult } from '../../terminal/result.ts';
import { scanAndList } from '../../terminal/scan.ts';

/** `schedule ls` and `ls schedule`: one line for each schedule. */
export function listSchedules(context: Context): Promise<CommandResult> {
  return scanAndList(context, 'schedules', formatSchedules);
}

function formatSchedules({ schedules, at }: Overview): CommandResult {
  const rows = schedules.map((status) => {
    const { name, scheduleArn, timeZone = '-', nextDueAt, runs } = status;
    const cron = status.cron ?? (scheduleArn === undefined ? '-' : 'EventBridge');
    const run = runs.at(-1);
    const last = run ? [relativeTime(run.startedAt, at), outcomeOf(run), run.by] : ['-', '-', '-'];
    const due = nextDueAt === undefined ? '-' : relativeTime(nextDueAt, at);
    return [healthOf(status), cron, timeZone, due, ...last, name];
  });
  const header = ['STATE', 'CRON', 'ZONE', 'DUE', 'LAST RUN', 'OUTCOME', 'BY', 'NAME'];
  return { data: schedules, text: columns(header, rows) };
}
