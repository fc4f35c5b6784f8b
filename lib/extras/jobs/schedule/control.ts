import { checkCall } from '../../../core/runtime/check-call.ts';
import { warnMisplaced } from '../../../core/runtime/misplaced-options.ts';
import { checkName } from '../../../core/runtime/options.ts';
import type { HoldfastInstance } from '../../../core/runtime/runtime.ts';
import { type Runtime, runtimeOf } from '../../../core/runtime/runtime.ts';
import { HoldfastError } from '../../../core/util/errors.ts';
import { escapeName } from '../../../core/util/escape.ts';
import {
  checkLength,
  checkNumber,
  checkWait,
  WAIT_OPTIONS,
  type WaitOptions,
  warnUnknown,
} from '../../../core/util/option-checks.ts';
import { pendingRequest } from './decide.ts';
import { functionResource } from './function-rows.ts';
import type { Control, Run, Schedule } from './rows.ts';
import { functionStatus, type ScheduleStatus, scheduleStatusOf } from './status.ts';
import { controlRow, functionRow, scheduleRow, tableNow } from './versioned-row.ts';

/** Options of {@link ScheduleControl.status}. */
export interface ScheduleStatusOptions extends WaitOptions {
  /** Time in milliseconds that a run may be late before it is overdue. @default 60000 */
  readonly graceMs?: number | undefined;
}

/** Options of {@link ScheduleControl.runNow} and {@link ScheduleControl.resume}. */
export interface ScheduleCommandOptions extends WaitOptions {
  /** Author of the command, up to 256 characters. @default the label of the instance */
  readonly by?: string | undefined;
}

/** Options of {@link ScheduleControl.pause}. */
export interface PauseOptions extends ScheduleCommandOptions {
  /** Note for other operators, up to 500 characters. */
  readonly reason?: string | undefined;
}

type Command = (control: Control, now: number, schedule: Schedule) => Control | undefined;

/**
 * Opens a schedule to monitor or control it, without running its job. Works in any process, also in
 * Lambda. Sends no request.
 *
 * @param name for a function with `onSchedule`, which can only be monitored: the name of its
 *   schedule, `group/name`, or the ARN
 * @throws `invalid-argument`
 * @example
 * ```ts
 * const report = scheduleControl(holdfast, 'report');
 * const { state, runs, requested } = await report.status();
 * // The state stays 'failing' until a run has succeeded. Two monitors could each request a run.
 * const isRetrying = requested !== undefined || runs.some(({ outcome }) => outcome === 'running');
 * if (state === 'failing' && !isRetrying) await report.runNow();
 * ```
 */
export function scheduleControl(
  holdfast: HoldfastInstance,
  name: string,
  ...extra: []
): ScheduleControl {
  checkCall('scheduleControl(holdfast, name)', holdfast);
  warnMisplaced('scheduleControl()', extra, 'pass options to schedule(), or to each call');
  checkName(name);
  return new ScheduleControl(runtimeOf(holdfast), name);
}

/**
 * Monitors and controls a schedule in all processes. Processes on 1.0.0-rc.1 ignore the commands.
 *
 * Each command costs two reads and a write, and returns the new status. All methods throw
 * `table-missing`, `access-denied`, `closed`, or `store-unavailable` after 30 seconds.
 */
export class ScheduleControl {
  readonly #runtime: Runtime;
  readonly #name: string;
  readonly #register: (() => Promise<unknown>) | undefined;

  /** @internal */
  constructor(runtime: Runtime, name: string, register?: () => Promise<unknown>) {
    this.#runtime = runtime;
    this.#name = name;
    this.#register = register;
  }

  /**
   * Lists the last 20 runs of all processes, newest first, and all that are still running. Costs
   * one read, or two for a function with `onSchedule`.
   */
  async history(options?: WaitOptions): Promise<readonly Run[]> {
    warnUnknown('history()', options, WAIT_OPTIONS);
    return this.#call('read', options, async (signal) => {
      const schedule = await scheduleRow(this.#runtime, this.#name, signal).read();
      const { runs } = (schedule.revision === 0 && (await this.#readFunction(signal))) || schedule;
      return runs.toReversed();
    });
  }

  /**
   * Tells when the job runs next, and if it is overdue or failing. Costs two reads, or three
   * for a function with `onSchedule`.
   *
   * @throws `schedule-missing`; `invalid-argument`
   */
  async status(options: ScheduleStatusOptions = {}): Promise<ScheduleStatus> {
    checkWait(options, 'graceMs');
    checkNumber('graceMs', options.graceMs, 0, Infinity);
    return this.#call('read', options, (signal) =>
      this.#execute(signal, undefined, options.graceMs),
    );
  }

  /**
   * Starts no more scheduled runs until {@link resume}, also after a deploy. A run
   * that has started, or is starting at this moment, goes on.
   *
   * @throws `schedule-missing`; `invalid-argument`
   */
  async pause(options: PauseOptions = {}): Promise<ScheduleStatus> {
    checkWait(options, 'by', 'reason');
    const by = this.#authorOf(options);
    const { reason } = options;
    if (reason !== undefined) checkLength('reason', reason, 500);
    return this.#command(options, (control, at) =>
      control.paused ? undefined : { ...control, paused: { at, by, reason } },
    );
  }

  /**
   * Ends a pause. That normally takes effect within 30 seconds. Past due times are skipped, unless
   * the schedule has `catchUp: 'all'`.
   *
   * @throws `schedule-missing`; `invalid-argument`
   */
  async resume(options: ScheduleCommandOptions = {}): Promise<ScheduleStatus> {
    checkWait(options, 'by');
    const by = this.#authorOf(options);
    return this.#command(
      options,
      (control, at) => control.paused && { ...control, paused: undefined, resumed: { at, by } },
    );
  }

  /**
   * Requests one extra run, also during a pause, and returns without waiting for it. It normally
   * starts within 30 seconds, or after the current run unless the schedule has `overlap`. Requests
   * made before it starts count as one. A request lapses after a day.
   *
   * @throws `schedule-missing`; `invalid-argument`
   */
  async runNow(options: ScheduleCommandOptions = {}): Promise<ScheduleStatus> {
    checkWait(options, 'by');
    const by = this.#authorOf(options);
    let previousAt: number | undefined;
    return this.#command(options, (control, now, schedule) => {
      const lastAt = control.request?.at ?? 0;
      previousAt ??= lastAt;
      // Add no request if one is pending, or has appeared since the first attempt. The latter may
      // be this call's own, written by an attempt whose response was lost.
      if (lastAt !== previousAt || pendingRequest(schedule, control, now)) return undefined;
      // Date the request just after a whole second. Scheduled runs are due at whole seconds, so the
      // extra run can't be mistaken for a scheduled run.
      const at = Math.max(now - (now % 1_000), lastAt) + 1;
      return { ...control, request: { at, by } };
    });
  }

  #authorOf({ by = this.#runtime.client.label }: ScheduleCommandOptions): string {
    checkLength('by', by, 256);
    return by;
  }

  #call<Result>(
    kind: 'read' | 'write',
    options: WaitOptions | undefined,
    send: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const spec = { kind, name: `schedule '${this.#name}'`, worksWhile: 'closing' } as const;
    return this.#runtime.call(spec, options, async ({ signal }) => {
      await this.#register?.();
      return send(signal);
    });
  }

  #command(options: WaitOptions, command: Command): Promise<ScheduleStatus> {
    return this.#call('write', options, (signal) => this.#execute(signal, command));
  }

  async #readFunction(signal: AbortSignal): Promise<ScheduleStatus | undefined> {
    const row = functionRow(this.#runtime, this.#name, signal);
    await row.read();
    return functionStatus(functionResource(this.#name).name, row.last, row.seenAt);
  }

  async #execute(
    signal: AbortSignal,
    command: Command | undefined,
    graceMs?: number,
  ): Promise<ScheduleStatus> {
    const [runtime, name] = [this.#runtime, this.#name];
    const row = controlRow(runtime, name, signal);
    const runs = scheduleRow(runtime, name, signal);
    const [schedule] = await Promise.all([runs.read(), row.read()]);
    if (schedule.revision === 0) {
      const invoked = await this.#readFunction(signal);
      if (invoked !== undefined && command === undefined) return invoked;
      const why =
        invoked === undefined
          ? `no process has started it in namespace '${runtime.client.namespace}', and no function ` +
            'has run for it in the last week. List the names with `npx holdfast schedule ls`'
          : 'EventBridge Scheduler invokes this function. Disable its schedule there, or invoke it';
      throw new HoldfastError('schedule-missing', `schedule '${escapeName(name)}': ${why}`);
    }
    await row.amend((control, now) => command?.(control, now, schedule));
    const seenAt = Math.min(runs.seenAt, row.seenAt);
    return scheduleStatusOf(name, schedule, row.last, tableNow(runtime), graceMs, seenAt);
  }
}
