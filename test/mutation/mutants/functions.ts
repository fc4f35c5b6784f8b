import type { Mutant } from '../mutant.ts';

/** Bugs that lose or delay an event, or set off an alarm. The sweep of the stack finds them. */
export const FUNCTION_MUTANTS = [
  {
    name: 'sentinel-ends-before-the-event',
    realBug: 'the checks of a group end although its last death is not announced yet',
    file: 'functions/sentinel/serve.ts',
    find: '(row) => row.member !== undefined',
    replace: '(row) => row.member !== undefined && row.endedAt === undefined',
  },
  {
    name: 'sentinel-shortens-the-grace',
    realBug: 'workers that were cut off together are removed before they can come back',
    file: 'functions/sentinel/serve.ts',
    find: 'chain }, intervalMs)',
    replace: 'chain }, 0.6 * intervalMs)',
  },
  {
    name: 'sentinel-yields-to-its-own-claim',
    realBug: 'the response to a claim is lost, and no process does the sweep',
    file: 'lib/group/sweeper.ts',
    find: '{ sweepsInDoubt: true }',
    replace: '{ sweepsInDoubt: false }',
  },
  {
    name: 'sentinel-retry-breaks-the-chain',
    realBug: 'a retry is refused by its first copy, and nobody sends the next message',
    file: 'functions/sentinel/serve.ts',
    find: 'advanced.isInDoubt ? receives + 1 : receives',
    replace: 'receives',
  },
  {
    name: 'sentinel-sweeps-as-an-outage-ends',
    realBug: 'a retry reaches the table before the living members do, and reports one as dead',
    file: 'functions/sentinel/serve.ts',
    find: 'parts.client.read(row, true, chainOf)',
    replace: 'parts.chains.send(() => parts.client.read(row, true, chainOf))',
  },
  {
    name: 'start-retried-from-the-last-join',
    realBug: 'the last joiner leaves before the retry, and the sentinel never hears of the others',
    file: 'functions/fanout/fan-out.ts',
    find: 'if (!joins.has(group)) joins.set',
    replace: 'joins.set',
  },
  {
    name: 'leave-erases-a-death',
    realBug: 'a member that was found dead takes a refused retry for its own departure',
    file: 'lib/group/incarnation.ts',
    find: 'hasExpired(memberRowOf(out.row))',
    replace: 'false',
  },
  {
    name: 'garbage-retry-needs-a-read',
    realBug: 'a repeated deletion is refused without a row, and the role may not look for the row',
    file: 'functions/garbage/rows.ts',
    find: ' OR attribute_not_exists(pk)',
    replace: '',
  },
  {
    name: 'garbage-yields-to-its-own-claim',
    realBug: 'the response to a claim is lost, and the run takes itself for another',
    file: 'functions/garbage/sweep.ts',
    find: 'result.isInDoubt &&',
    replace: 'false &&',
  },
] as const satisfies readonly Mutant[];
