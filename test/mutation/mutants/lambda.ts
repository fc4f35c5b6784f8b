import type { Mutant } from '../mutant.ts';

const INVOCATION = 'lib/table/invocation.ts';

/** Bugs that only show in Lambda functions. */
export const LAMBDA_MUTANTS = [
  {
    name: 'invocations-end-each-other',
    realBug: 'an invocation ends the holds of others that run in the same process',
    file: INVOCATION,
    find: 'if (this.platform.overlaps) SCOPES',
    replace: 'if (false) SCOPES',
  },
  {
    name: 'waits-ignore-the-deadline',
    realBug: 'one busy lock makes a whole batch time out',
    file: INVOCATION,
    find: 'return Math.min(timeoutMs ?? allowedMs, allowedMs);',
    replace: 'return timeoutMs;',
  },
  {
    name: 'frozen-before-cleanup',
    realBug: 'a function is frozen with its entries still in the row',
    file: INVOCATION,
    find: 'while (this.#work.size > 0) await Promise.allSettled(this.#work);',
    replace: '',
  },
  {
    name: 'reservations-survive-a-snapshot',
    realBug: 'copies of a snapshot issue the same ids',
    file: INVOCATION,
    find: 'this.restores += 1;',
    replace: ';',
  },
] as const satisfies readonly Mutant[];
