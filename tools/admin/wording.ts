import type { EvictionRecord } from '../../lib/hold/eviction-rows.ts';
import type { ScheduleStatus } from '../../lib/jobs/schedule/status.ts';

/** Explanations that the command line and the console share. */

export function describeCause({ cause, isConfirmed }: EvictionRecord): string {
  if (cause === 'ended-by-force') return 'ended by an operator';
  return isConfirmed ? 'lease expired, taken over' : 'lease expired, takeover unconfirmed';
}

export type Health = ScheduleStatus['state'] | 'unknown';

/** A schedule without a stored expression may be overdue, so it must not look healthy. */
export function healthOf({ state, cron }: ScheduleStatus): Health {
  return cron === undefined && state !== 'failing' ? 'unknown' : state;
}

export function needsAttention(status: ScheduleStatus): boolean {
  return ['overdue', 'failing'].includes(healthOf(status));
}

/** Reason why a schedule will not follow commands at the moment, if there is one. */
export function obstacleOf({ cron, attended }: ScheduleStatus): string | undefined {
  if (cron === undefined) {
    return (
      'Only processes on 1.0.0-rc.1 have run this schedule. They ignore pause, resume and run, ' +
      'and do not record when it is due: upgrade them.'
    );
  }
  return attended ? undefined : 'No process has this schedule. Nothing runs until one starts.';
}

export type ScheduleAction = 'pause' | 'resume' | 'run';

export const SCHEDULE_EFFECTS: Readonly<Record<ScheduleAction, string>> = {
  pause: 'No scheduled run starts until it is resumed. A run in progress goes on.',
  resume: "Times that passed during the pause are skipped, unless it has catchUp: 'all'.",
  run: 'One extra run starts within 30 seconds, or after the run in progress.',
};

export const OLD_PROCESSES = 'Processes on 1.0.0-rc.1 ignore pause, resume and run.';

const DONE = { pause: 'Paused.', resume: 'Resumed.', run: 'Run requested.' } as const;

/** Says what a command has done, without promising what no process will do. */
export function describeAction(action: ScheduleAction, status: ScheduleStatus): string {
  const done = status.cron === undefined ? 'Stored, but without effect for now.' : DONE[action];
  return `${done} ${obstacleOf(status) ?? SCHEDULE_EFFECTS[action]}`;
}

/** State of a hold after an operator has ended it. */
export type EndOutcome = 'removed' | 'ending' | 'expired';

export const END_OUTCOMES: Readonly<Record<EndOutcome, string>> = {
  removed: 'Others can acquire it now. Only a fence or a guard stops writes of the old holder.',
  ending: 'Others can acquire it when the holder has noticed, or when its lease is over.',
  expired: 'Its lease was over already, so the next process to ask takes it over.',
};
