import type { Clock } from '../../../lib/core/util/clock.ts';

export type Check =
  /** A hold was freed, or given to another, while its work ran and its lease lasted. */
  | 'exclusion'
  /** Others could get a hold during the time that `remainingMs()` had promised. */
  | 'promise'
  /** After the faults, a member was listed although it had gone, or missing although it had not. */
  | 'membership'
  /** A signal aborted, or a call failed, without a reason. */
  | 'interruption'
  /** A healthy run started again, or a recorded success did. */
  | 'repetition'
  /** A transaction committed in part. */
  | 'atomicity'
  /** A call never settled, or a rejection had no handler. */
  | 'settling'
  /** A result, a report or `remainingMs()` promised more than was true. */
  | 'truth'
  /** An entry stayed in the table, or kept others out. */
  | 'leftovers'
  /** A call of a careful program settled long after its function, or a response came late. */
  | 'promptness'
  /** A function of a careful program ended, and the next process did not get its lock in time. */
  | 'handover'
  /** A careful program got a warning, although none of its functions had thrown. */
  | 'warning'
  /** A read of a careful handler failed, or had a wrong or stale result. */
  | 'answer'
  /** The finished rounds of a careful poller stayed in memory. */
  | 'memory';

export interface Violation {
  readonly check: Check;
  readonly message: string;
}

/** Keeps the first violation of a run. Later ones are often only its consequences. */
export class Verdict {
  violation: Violation | undefined;
  /** How often each kind of step, platform and outcome came up. */
  readonly reached: Record<string, number> = {};
  readonly #clock: Clock;
  readonly #only: Check | undefined;

  /** @param only the one check that counts, or `undefined` for all */
  constructor(clock: Clock, only: Check | undefined) {
    this.#clock = clock;
    this.#only = only;
  }

  get nowMs(): number {
    return this.#clock.monotonicMs();
  }

  heeds(check: Check): boolean {
    return (this.#only ?? check) === check;
  }

  fail(check: Check, what: string): void {
    if (!this.heeds(check)) return;
    this.violation ??= { check, message: `at ${Math.round(this.nowMs)} ms, ${what}` };
  }

  count(what: string): void {
    this.reached[what] = (this.reached[what] ?? 0) + 1;
  }
}
