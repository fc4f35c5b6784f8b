import type { Mutant } from '../mutant.ts';

/** Bugs in how one turn serves several callers of a process. */
export const TURN_MUTANTS = [
  {
    name: 'turn-takes-one-share',
    realBug: 'beside a writer in a loop, the readers of a server run one at a time',
    file: 'lib/hold/companions.ts',
    find: 'if (length <= 0) return undefined;',
    replace: 'return undefined;',
  },
  {
    name: 'guard-ends-the-turn',
    realBug: 'beside a job in a loop, a server gets one guarded request through in each round',
    file: 'lib/hold/grant.ts',
    find: 'heir && this.#canBeReissued',
    replace: 'false',
  },
  {
    name: 'turn-admits-later-callers',
    realBug: 'with a long lease, later readers pass a writer until it times out',
    file: 'lib/holdable/turns.ts',
    find: 'startMs <= turn.sinceMs ||',
    replace: 'true ||',
  },
  {
    name: 'guarded-turn-ignores-its-wait',
    realBug: 'a short call waits for eight guarded holds of a backlog',
    file: 'lib/holdable/turns.ts',
    find: 'Math.min(turn.awaitedHoldMs, TURN_MAX_MS)',
    replace: 'TURN_MAX_MS',
  },
  {
    name: 'turn-fills-the-pool-with-outer-calls',
    realBug: 'outer calls take every permit, and wait for their nested calls',
    file: 'lib/holdable/turns.ts',
    find: 'Math.min(callers, room - 1)',
    replace: 'Math.min(callers, room)',
  },
  {
    name: 'turn-leaves-no-heir',
    realBug: 'two workers in a loop get two holds in a turn instead of eight',
    file: 'lib/holdable/turns.ts',
    find: '? callers - 1 : callers',
    replace: '? callers : callers',
  },
  {
    name: 'companions-need-no-units',
    realBug: 'two processes take the same free permits for their callers',
    file: 'lib/hold/companions.ts',
    find: 'need + length * entry.units',
    replace: 'need',
  },
  {
    name: 'companions-stay-behind',
    realBug: 'permits for callers that have given up block others for a lease',
    file: 'lib/hold/cleanup.ts',
    find: 'await this.releaseShown(companions, seen, claim.leaseMs);',
    replace: '',
  },
  {
    name: 'reissue-without-the-entry',
    realBug: 'a process gives a lock that it has lost to its next caller',
    file: 'lib/hold/statements.ts',
    find: "'#held.#token = :replaced'",
    replace: "'attribute_exists(revision)'",
  },
  {
    name: 'heir-stays-behind',
    realBug: 'after a lost response, an entry that nobody uses blocks the lock for a lease',
    file: 'lib/hold/grant.ts',
    find: 'cleanup.releaseShown([claim.id],',
    replace: 'cleanup.releaseShown([],',
  },
] as const satisfies readonly Mutant[];
