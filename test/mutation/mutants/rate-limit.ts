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
] as const satisfies readonly Mutant[];
