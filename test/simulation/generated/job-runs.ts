import { NEVER, type Span } from './lifetimes.ts';
import type { Verdict } from './verdict.ts';

/** A result is kept for its `keepMs`, give or take this. */
const KEEP_ACCURACY_MS = 2_000;

/** One start of a function of `once`, or of a schedule's job. */
export interface JobRun {
  /** The key of `once`, or the due time. */
  readonly job: string;
  readonly span: Span;
  readonly keepMs: number;
  /** True if it ended in a way that has to be recorded. */
  isFinal: boolean;
  /** True if a caller got its result. */
  isRecorded: boolean;
  /** What a function of `once` threw, as text. */
  thrown?: string;
}

/** Checks that finished work is not done again. `Tenures` checks that running work is not. */
export class JobRuns {
  /** True once a process has started the schedule with `overlap`. */
  hasOverlap = false;
  readonly #verdict: Verdict;
  readonly #runs: JobRun[] = [];

  constructor(verdict: Verdict) {
    this.#verdict = verdict;
  }

  /** Returns the run and its number, which serves as its result. */
  begin(job: string, span: Span, keepMs = NEVER): readonly [JobRun, number] {
    const { nowMs } = this.#verdict;
    // A process that may have lost its hold can start late: no lock can prevent that.
    const isStale = nowMs >= span.renewedUntilMs;
    for (const earlier of this.#runs) {
      const isUnexpired = nowMs < earlier.span.endedAtMs + keepMs - KEEP_ACCURACY_MS;
      if (earlier.job !== job || !earlier.isFinal || !isUnexpired) continue;
      if (!earlier.isRecorded && (isStale || !earlier.span.hasEndedInPeace)) continue;
      const [first, second] = [earlier.span, span].map(({ instance }) => instance.host.label);
      this.#verdict.fail('repetition', `${second} starts ${job}, which ${first} has finished`);
    }
    const run = { job, span, keepMs, isFinal: false, isRecorded: false };
    return [run, this.#runs.push(run) - 1];
  }

  /** True if a run of the job threw this error, or the one of which it is a copy. */
  hasThrown(job: string, error: unknown): boolean {
    return this.#runs.some((run) => run.job === job && run.thrown === String(error));
  }

  /** A caller of `once` got this result. */
  checkResult(job: string, result: unknown): void {
    const run = this.#runs[result as number];
    if (run?.job !== job || !run.isFinal) {
      this.#verdict.fail('truth', `${job} returned ${result}, which no run has returned`);
      return;
    }
    const isRival = (other: JobRun) => other !== run && other.job === job && other.isRecorded;
    if (run.keepMs > this.#verdict.nowMs + KEEP_ACCURACY_MS && this.#runs.some(isRival)) {
      this.#verdict.fail('truth', `${job} returned the results of two runs`);
    }
    run.isRecorded = true;
  }
}
