/**
 * Known faults of the previous release, by name. In a mixed fleet, checkers overlook these and
 * nothing else. `npm run sim -- --mixed --strict` overlooks none, and shows them.
 */
export const PREVIOUS_FAULTS = {
  'short-hand-over': 'a hold that it is handed gets a lease of 3 s, whatever it asked for',
  'late-join': 'a late copy of a join brings back a member that has left',
  'quota-released-early': 'after a jump of its clocks, it releases units that it has just used',
  'quota-of-64': 'it gets no share of a quota that has 64 other processes',
  'quota-without-reservations': 'it neither queues nor makes room for a call above the fair share',
  'orphaned-entry': 'it leaves the entries of lost holds and abandoned waits in the row',
  'guessed-expiry':
    'a wall clock that is ahead makes its entries and sessions last that much longer',
  'late-downgrade': 'a downgrade without a response can take effect after its next upgrade',
  'abrupt-end': 'its end() frees an unbound hold before the holder knows',
  'blind-release': 'it reports a release after an operator has ended the hold or deleted the row',
  'dead-leader': 'leader() shows a dead leader if it is not allowed to end the session',
  'dead-members': 'with read-only credentials, its views keep dead members until a writer sweeps',
  'deletion-unnoticed': 'a bound holder works on for two days after its row was deleted',
  'overlong-hold': 'a hold that it takes without the time of the table can outlive its lease',
  'no-check-ins': "it can't tell dead waiters from live ones, and erases the check-ins of others",
  'original-size-only': 'it accepts only the original number of permits, and records no other size',
  'silent-holders-limit': 'it does not warn when the limit of 64 holders keeps a caller out',
  'replaced-success': 'its slower second run of once() replaces a recorded success',
  'unstorable-result': 'it records work as failed if the result is no JSON',
  'shutdown-counted': 'it counts a shutdown as an attempt of a scheduled run',
  'change-caught-up': 'after a change of the expression, it runs times that were never due',
  'overlap-confused': 'with overlap, it skips due times and mixes up runs that have equal tokens',
  'waits-past-deadline': 'its waits and retries ignore the deadline of a Lambda invocation',
  'stale-after-freeze': 'its caches do not age while the monotonic clock is stopped',
} as const;

export type PreviousFault = keyof typeof PREVIOUS_FAULTS;

/** The releases in a run: today's alone, or half and half, with or without the exemptions. */
export type Fleet = 'current' | 'mixed' | 'mixed-strict';
