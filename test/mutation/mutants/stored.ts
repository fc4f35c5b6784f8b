import type { Mutant } from '../mutant.ts';

/** Bugs in code that reads what only earlier releases have stored. Their dumps must find these. */
export const STORED_MUTANTS = [
  {
    name: 'stored-waiter-never-lapses',
    realBug: 'dead waiters without a check-in fill the places of a queue for good',
    file: 'lib/core/hold/row/presence.ts',
    find: "(text.split('.')[1] ?? '')",
    replace: "(text.split('.')[1] ?? '99999999999')",
  },
  {
    name: 'stored-rollout-forgotten',
    realBug: 'a rollback from a version without `replaces` restores an aborted version',
    file: 'lib/config/rollout/rollout.ts',
    find: 'replaces ?? from ?? {',
    replace: 'replaces ?? {',
  },
  {
    name: 'stored-abort-forgotten',
    realBug: 'the history shows no abort before a version without `parentOutcome`',
    file: 'lib/config/rollout/rollout-machine.ts',
    find: " ?? (next?.replaces && { state: 'aborted' })",
    replace: '',
  },
  {
    name: 'stored-cursor-refused',
    realBug: 'a watch refuses the cursor that an application has kept from format 0',
    file: 'lib/config/read/watch.ts',
    find: "isOurs && typeof epoch === 'string'",
    replace: "false && typeof epoch === 'string'",
  },
] as const satisfies readonly Mutant[];
