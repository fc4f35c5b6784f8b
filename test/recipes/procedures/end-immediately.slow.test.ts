import type { HeldResource } from '../../../tools/admin/scan/overview.ts';
import { procedure } from './procedure.ts';

/** The person takes the command from the page, or from the output of an earlier `end`. */
for (const source of ['page', 'output']) {
  procedure(
    `\`end --immediate\` from the ${source} spares a holder in another process`,
    {
      sections: ['docs/operating/operations.md#Free the lock of a stopped holder'],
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
        return text.advised(told.text.replaceAll(id, '<id>'));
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
