import type { HeldResource } from '../../../tools/admin/scan/overview.ts';
import { message, section } from '../passage.ts';
import { procedure } from './procedure.ts';

const STEPS = section(
  'docs/operations.md#Free the lock of a stopped holder',
  `
If the holder has stopped, you don't have to wait for its lease to expire:

1. Find the holder's id with \`npx holdfast show lock deploy\`.
2. Make sure that the holder's process has stopped. Otherwise, it would work beside the next holder.
3. Free the lock. With the id, a late or repeated command spares a holder in another process:

   \`\`\`sh
   npx holdfast end lock deploy <id> --immediate
   \`\`\`

With \`--immediate\`, or \`{ immediate: true }\` in code, \`end\` frees the lock before the holder's signal aborts. If the old holder's
process is still running, other calls that are waiting in that process can acquire the lock until the process notices the loss.
`,
);
const ADVICE = message(
  'the output of end for a dead holder',
  `
Told <id> to release it. Others can acquire it when the holder has noticed, even if its work goes on, or when its lease is over.
It is still held. If the holder is dead, it stays so until {*}, for {*} s more.
If you know that this holder has stopped, \`holdfast end lock deploy <id> --immediate\` frees it now.
`,
);

/** The person takes the command from the page, or from the output of an earlier `end`. */
for (const source of ['page', 'output']) {
  procedure(
    `\`end --immediate\` from the ${source} spares a holder in another process`,
    {
      passages: [STEPS, ...(source === 'output' ? [ADVICE] : [])],
      faults: {},
      slowMs: 30_000,
      controls: [
        {
          edits: [{ find: ' <id> --immediate', replace: ' --immediate' }],
          violation: 'two holders',
        },
      ],
    },
    async ({ world, text, person }) => {
      const dead = world.process('ci-7');
      await dead.holdfast.lock('deploy').acquire();
      dead.kill();
      const { data } = await person.type(text.command('show lock'));
      const id = (data as HeldResource).holders[0]?.id ?? '';
      const readAdvice = async () => {
        const told = await person.type(`holdfast end lock deploy ${id}`);
        // With a placeholder, one edit fits both sources.
        return text.read(ADVICE, told.text.replaceAll(id, '<id>'))[0] ?? '';
      };
      const command = source === 'page' ? text.command('--immediate') : await readAdvice();

      const signals: AbortSignal[] = [];
      for (const label of ['ci-8', 'ci-9']) {
        const lock = world.process(label).holdfast.lock('deploy');
        void lock.acquire().then(({ signal }) => {
          world.check(
            signals.every(({ aborted }) => aborted),
            'two holders',
          );
          signals.push(signal);
        });
      }
      // The person makes sure that ci-7 has stopped.
      await person.hesitate();
      await person.follow([() => person.type(command.replace('<id>', id))]);
      await world.sleep(5_000);
      world.check(signals.length > 0, 'the lock stays held');
    },
  );
}
