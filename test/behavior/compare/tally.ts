/** What the programs of a run count. The trace ends with these numbers. */
export class Tally {
  /** Lost exclusion, lost updates, and calls beyond a limit. */
  wrong = 0;
  /** Effects that have happened twice. */
  twice = 0;
  failed = 0;
  /** Failures of writers and of callers with many permits. */
  largeFailed = 0;
  /** Answers that lack a change which was complete before their call. */
  stale = 0;
  denied = 0;
  /** Holds that were lost during their work. */
  lost = 0;
  /** Due times without a run, and records that no delivery has stored. */
  missed = 0;
  /** Time without a leader, or without an owner of each partition. */
  unattendedMs = 0;
  /** Mean time of a batch of the job that competes with the calls. */
  jobMeanMs = 0;
}
