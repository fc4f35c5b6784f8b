import type { Mutant } from '../mutant.ts';

export const ELECTION_MUTANTS = [
  {
    name: 'observer-goes-back',
    realBug: 'a lagging replica shows the previous leader, and followers return to it',
    file: 'lib/election/observe.ts',
    find: 'sight = await poll({ consistent: true });',
    replace: '',
  },
  {
    name: 'successor-judged-late',
    realBug: 'a paused process takes a live candidate for gone',
    file: 'lib/election/leadership.ts',
    find: 'knownAsOf(row)',
    replace: 'known',
  },
] as const satisfies readonly Mutant[];
