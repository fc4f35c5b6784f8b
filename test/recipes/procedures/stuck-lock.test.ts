import { section } from '../passage.ts';
import { procedure } from './procedure.ts';

const STEPS = section(
  'docs/locks.md#Free a stuck lock',
  `
1. Find the holder's id: \`npx holdfast show lock album/7\`.
2. Tell that holder to stop: \`npx holdfast end lock album/7 <id>\`. In code, call \`lock.end(id)\`.

Always pass the id. Without it, a late or repeated command can revoke the next holder's lock.

The \`end\` command revokes the lock, but [the old holder may still be working](operations.md#take-a-lock-back) when the new
holder starts. Never free a lock by deleting its item from the table. To free the lock automatically the next time that its work
hangs, set [\`stuckAfterMs\`](stuck-work.md).
`,
);

procedure(
  "the guide's steps for a stuck lock spare its next holder",
  {
    passages: [STEPS],
    faults: {},
    slowMs: 20_000,
    controls: [
      { edits: [{ find: ' <id>', replace: '' }], violation: 'the next holder is revoked' },
    ],
  },
  async ({ world, text, person }) => {
    const lockIn = (label: string) => world.process(label).holdfast.lock('album/7');
    await lockIn('stuck').acquire();
    const next = lockIn('next').acquire();
    const shown = await person.type(text.command('show lock'));
    const [id = ''] = /stuck\S+/.exec(shown.text) ?? [];
    await person.follow([
      () => person.type(`${text.command('end lock').replace('<id>', id)} --yes`),
    ]);
    await world.sleep(20_000);
    const hold = await Promise.race([next, world.sleep(1)]);
    world.check(hold !== undefined, 'the lock stays stuck');
    world.check(hold?.ended === undefined, 'the next holder is revoked');
  },
);
