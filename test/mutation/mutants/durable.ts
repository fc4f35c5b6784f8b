import type { Mutant } from '../mutant.ts';

const BLOCK = 'lib/durable/using-durably.ts';

/** Bugs in holds across the suspensions of a durable function. */
export const DURABLE_MUTANTS = [
  {
    name: 'durable-retry-waits-for-itself',
    realBug: 'an execution crashes after its export, and then waits for that export to expire',
    file: 'lib/durable/reservation.ts',
    find: '(await findEarlier(queue.row, terms.id)) ?? ',
    replace: '',
  },
  {
    name: 'durable-retry-waits-for-its-hold',
    realBug: 'an execution crashes before its export, and then waits for its own hold to expire',
    file: 'lib/durable/reservation.ts',
    find: 'holder.id.endsWith(buildSuffix(id))',
    replace: 'false',
  },
  {
    name: 'durable-resume-unchecked',
    realBug: 'an execution takes a recorded check for a new one, and goes on after its lease',
    file: BLOCK,
    find: 'while (!hasRun && failure === undefined) {',
    replace: 'for (const _ of [1]) {',
  },
  {
    name: 'durable-end-unchecked',
    realBug: 'a block succeeds although its lock was lost during its last step',
    file: BLOCK,
    find: '(await this.#check(context, held)) ?? early',
    replace: 'early',
  },
] as const satisfies readonly Mutant[];
