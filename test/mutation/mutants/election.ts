import type { Mutant } from '../mutant.ts';

/** Bugs in elections. */
export const ELECTION_MUTANTS = [
  {
    name: 'observer-goes-back',
    realBug: 'a lagging replica shows the previous leader, and followers return to it',
    file: 'lib/election/observe.ts',
    find: 'sight = await poll(held, true);',
    replace: '',
  },
  {
    name: 'leader-resigns-while-body-runs',
    realBug: 'the leadership is released before the work has ended: client-go',
    file: 'lib/hold/body.ts',
    find: 'const result = await AROUND.run(around, () => body(hold));',
    replace: `const running = AROUND.run(around, () => body(hold));
    await hold.release();
    const result = await running;`,
  },
] as const satisfies readonly Mutant[];
