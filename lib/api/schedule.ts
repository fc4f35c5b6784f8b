/**
 * Cron jobs that run once in a fleet, and adapters for other schedulers.
 *
 * Guide: `docs/schedules.md`.
 *
 * @module
 */

export {
  type CronJob,
  distributeCronJobs,
  onSchedule,
  runCoordinator,
  type ScheduledEvent,
} from '../jobs/adapters.ts';
export {
  type PauseOptions,
  type ScheduleCommandOptions,
  type ScheduleControl,
  type ScheduleStatusOptions,
  scheduleControl,
} from '../jobs/schedule/control.ts';
export type { CronDialect } from '../jobs/schedule/cron.ts';
export type { Job, ScheduleOptions } from '../jobs/schedule/options.ts';
export type { CatchUp, Run, ScheduleCommand } from '../jobs/schedule/rows.ts';
export { type RunningSchedule, schedule } from '../jobs/schedule/schedule.ts';
export type { ScheduleFailure, ScheduleStatus } from '../jobs/schedule/status.ts';
