import type { Clock, Timer } from './clock.ts';
import { type HoldfastErrorCode, isHoldfastError } from './errors.ts';
import { emitWarning, type WarningCode } from './warn.ts';

/** The owner of background tasks, usually a `TableClient`. Its tasks share their warnings. */
interface Owner {
  readonly clock: Clock;
  readonly scopes?: { readonly instance: { readonly stopping: AbortSignal } };
}

/** Something that keeps a task from doing its job. */
export interface Problem {
  readonly code: WarningCode;
  /** Tasks that have a problem with the same topic at the same time cause one warning together. */
  readonly topic: string;
  /** Says what doesn't work, why, and what to do. */
  readonly message: string;
}

/** A time of failures that has had its warning. */
interface Period {
  readonly lastFailureMs: number;
  /** True if any task of the owner has succeeded since. */
  hasRecovered: boolean;
}

/** The failures of a task since its last success. */
interface Streak {
  readonly firstMs: number;
  lastMs: number;
  countedMs: number;
  /** Number of times that the task was idle in between. */
  pauses: number;
}

const PATIENCE_MS = 60_000;
/** Most that the time between two failures counts: the process may have been frozen meanwhile. */
const GAP_MAX_MS = 30_000;
/** After a longer time without an attempt, the earlier failures may have been another outage. */
const IDLE_MS = 300_000;
const CHECK_EVERY_MS = 10_000;

const REMEDIES: Partial<Record<HoldfastErrorCode, string>> = {
  'access-denied': "Renew the credentials, or check the role's permissions",
  'store-unavailable': "If this is no outage, check the network and the table's capacity",
  'table-missing': 'Restore the table',
};

const PERIODS = new WeakMap<Owner, Map<string, Period>>();

/**
 * Warns when a task that has no caller to throw to has been failing for too long, and again only
 * after a recovery. The task tells it how each attempt went, so it needs no requests of its own.
 * Times are on the wall clock, because the monotonic one may stand still between two invocations.
 */
export class FailureMonitor {
  readonly #owner: Owner;
  readonly #patienceMs: number;
  #streak: Streak | undefined;

  constructor(owner: Owner, patienceMs = PATIENCE_MS) {
    this.#owner = owner;
    this.#patienceMs = patienceMs;
  }

  succeeded(): void {
    this.#streak = undefined;
    for (const period of PERIODS.get(this.#owner)?.values() ?? []) period.hasRecovered = true;
  }

  /**
   * Notes an attempt that the table has failed.
   *
   * @param effect what that means for the program, such as `the value is not refreshed`
   * @param topic for a task that may fail alone for good, which must not hide a later outage
   */
  failed(error: unknown, effect: string, topic = topicOf(error)): void {
    const message = describeFailure(error, `This has lasted for over a minute, so ${effect}`);
    this.note({ code: 'HOLDFAST_KEEPS_FAILING', topic, message });
  }

  /**
   * Warns of a failure that has cost the program something, however short the failure was. Does
   * nothing if the same outage has had its warning.
   *
   * @param loss such as `a run is skipped`
   */
  warnOfLoss(error: unknown, loss: string): void {
    if (!this.#beginsPeriod(topicOf(error))) return;
    emitWarning('HOLDFAST_KEEPS_FAILING', describeFailure(error, `As a result, ${loss}`));
  }

  /** Notes that the task has a problem now. Returns true if that has lasted for too long. */
  note({ code, topic, message }: Problem): boolean {
    if (this.#owner.scopes?.instance.stopping.aborted) return false;
    const nowMs = this.#owner.clock.wallMs();
    this.#streak ??= { firstMs: nowMs, lastMs: nowMs, countedMs: 0, pauses: 0 };
    addFailure(this.#streak, nowMs);
    if (this.#streak.countedMs < this.#patienceMs) return false;
    if (this.#beginsPeriod(topic)) emitWarning(code, message);
    return true;
  }

  /**
   * For a failure that the program must hear of without delay. Calls `report` once in a period, and
   * unless that returns false, {@link failed} adds no second warning.
   */
  reportAtOnce(error: unknown, topic: string, report: () => unknown): void {
    if (this.#beginsPeriod(topic) && report() !== false) this.#beginsPeriod(topicOf(error));
  }

  /** For a problem that no loop comes across: looks for it until it is over, or has had its warning. */
  checkRepeatedly(find: () => Problem | undefined): Timer {
    let timer: Timer | undefined;
    const check = () => {
      const problem = this.#owner.scopes?.instance.stopping.aborted ? undefined : find();
      if (problem === undefined) this.succeeded();
      else if (!this.note(problem)) timer = this.#owner.clock.startTimer(CHECK_EVERY_MS, check);
    };
    check();
    return { cancel: () => timer?.cancel() };
  }

  /** Adds a failure to the period of its topic. Returns true if it is the first of a new one. */
  #beginsPeriod(topic: string): boolean {
    const nowMs = this.#owner.clock.wallMs();
    const periods = PERIODS.get(this.#owner) ?? new Map<string, Period>();
    const last = periods.get(topic);
    PERIODS.set(this.#owner, periods.set(topic, { lastFailureMs: nowMs, hasRecovered: false }));
    if (last === undefined) return true;
    const overlaps = (this.#streak?.firstMs ?? nowMs) <= last.lastFailureMs;
    // A throttled table serves some tasks and fails others, which is no recovery.
    return last.hasRecovered && !overlaps && nowMs - last.lastFailureMs >= PATIENCE_MS;
  }
}

function describeFailure(error: unknown, consequence: string): string {
  const cause = error instanceof Error ? error.message : String(error);
  const remedy = isHoldfastError(error) ? REMEDIES[error.code] : undefined;
  return [cause, consequence, 'Holdfast keeps trying', ...(remedy ? [remedy] : [])].join('. ');
}

function addFailure(streak: Streak, nowMs: number): void {
  const gapMs = Math.max(0, nowMs - streak.lastMs);
  streak.lastMs = nowMs;
  if (gapMs > IDLE_MS) {
    // All failures between two pauses count as one.
    streak.pauses += 1;
    streak.countedMs = streak.pauses * GAP_MAX_MS;
  } else streak.countedMs += Math.min(gapMs, GAP_MAX_MS);
}

function topicOf(error: unknown): string {
  return isHoldfastError(error) ? error.code : 'other';
}
