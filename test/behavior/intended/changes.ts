/** An exception to the freeze. README.md in this folder says how to declare one. */
export interface IntendedChange {
  /** The hash of the commit that changes behavior. */
  readonly commit: string;
  readonly reason: string;
}

/** The changes since the latest release, the oldest first. */
export const INTENDED: readonly IntendedChange[] = [
  {
    commit: 'bb376d00',
    reason: "A name got two owners if its hold's row also had the tombstone of an earlier grant.",
  },
  {
    commit: '0898917a',
    reason: 'A lookup threw if an outage began at its check of a session.',
  },
  {
    commit: '8ede7d5f',
    reason: 'A long group commit on a shared item never committed beside a pool of workers.',
  },
  {
    commit: 'ebc98fc2',
    reason:
      'A run of `once` that is interrupted left no record. Its release or its takeover now leaves ' +
      'a trace, a `keepMs` above a week sets the TTL, and `status()` and `forget()` see traces.',
  },
  {
    commit: '64c046d7',
    reason:
      'A function that timed out got advice that could not help. Its warning now has its own text, ' +
      'so a process that has already warned of work that outlived a handler warns once more.',
  },
];
