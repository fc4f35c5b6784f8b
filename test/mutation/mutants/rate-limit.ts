import type { Mutant } from '../mutant.ts';

/** Bugs that make a rate limit allow too much or too little. */
export const RATE_LIMIT_MUTANTS = [
  {
    name: 'rate-checked-by-the-caller',
    realBug: 'read the counter, compare, increment: a crowd passes the check together',
    file: 'lib/sharing/rate-limit/rows.ts',
    find: ' AND #fullAt <= :most',
    replace: '',
  },
  {
    name: 'rate-reset-unconditionally',
    realBug: 'every caller that finds the bucket full resets it, and erases what the others took',
    file: 'lib/sharing/rate-limit/rows.ts',
    find: '#fullAt <= :now OR',
    replace: '#fullAt <> :now OR',
  },
  {
    name: 'rate-by-the-wall-clock',
    realBug: 'a caller whose clock is ahead finds every bucket refilled',
    file: 'lib/sharing/rate-limit/time-estimate.ts',
    find: 'corrected(guessMs, bounds.earliest, bounds.latest)',
    replace: 'Math.max(guessMs, corrected(guessMs, bounds.earliest, bounds.latest))',
  },
  {
    name: 'rate-by-a-frozen-clock',
    realBug: 'a thawed function takes units at the time of its freeze, which are refilled at once',
    file: 'lib/sharing/rate-limit/bucket.ts',
    find: 'written - cost >= oldest',
    replace: 'oldest > 0',
  },
  {
    name: 'rate-charged-twice',
    realBug: 'the retry after a lost response takes the units again',
    file: 'lib/sharing/rate-limit/rows.ts',
    find: ' AND #by <> :id',
    replace: '',
  },
  {
    name: 'rate-without-cooldown',
    realBug: 'every denied caller is told the same time, and all come back for one unit',
    file: 'lib/sharing/rate-limit/bucket.ts',
    find: 'if (this.#losses === 1) return;',
    replace: 'if (this.#losses > 0) return;',
  },
  {
    name: 'rate-denial-remembered',
    realBug: 'a process denies a key from memory for hours after its reset',
    file: 'lib/sharing/rate-limit/known-row.ts',
    find: 'TRUSTED_MS = 4_000',
    replace: 'TRUSTED_MS = 4_000_000',
  },
  {
    name: 'rate-reset-repeated',
    realBug: 'a late copy of a reset fills the bucket again',
    file: 'lib/sharing/rate-limit/rows.ts',
    find: '`attribute_exists(#fullAt) AND ',
    replace: '`attribute_exists(#fullAt) OR ',
  },
  {
    name: 'rate-pause-repeated',
    realBug: 'a late copy of a pause undoes the reset that ended it',
    file: 'lib/sharing/rate-limit/rows.ts',
    find: 'OR #fullAt < :next) AND',
    replace: 'OR #fullAt < :next) OR',
  },
  {
    name: 'rate-pause-shortened',
    realBug: 'a short pause overwrites a longer one',
    file: 'lib/sharing/rate-limit/rows.ts',
    find: 'OR #fullAt < :next) AND',
    replace: 'OR #fullAt <> :next) AND',
  },
  {
    name: 'rate-pause-ignored-by-waiters',
    realBug: 'callers with a reservation go on for a minute after a 429',
    file: 'lib/sharing/rate-limit/bucket.ts',
    find: 'return this.known.pausedUntil > time;',
    replace: 'return false;',
  },
  {
    name: 'rate-waiters-all-poll',
    realBug: 'every waiter of a process wakes for every unit',
    file: 'lib/sharing/rate-limit/waiting.ts',
    find: 'line.queue(caller, poll)',
    replace: 'poll()',
  },
] as const satisfies readonly Mutant[];
