import { procedure } from './procedure.ts';
import { commandsIn } from './text.ts';

/** The person takes the command from the page, or from the output of an earlier `end`. */
for (const source of ['page', 'output']) {
  procedure(
    `\`end --immediate\` from the ${source} spares the next holder`,
    {
      sections: ['docs/operations.md#Take a lock back'],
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
      const [{ id } = { id: '' }] = (await world.observer().lock('deploy').explain()).holders;
      const told = await person.type('holdfast end lock deploy');
      // With a placeholder, one edit fits both sources.
      const [advised = ''] = commandsIn(text.read(told.text.replaceAll(id, '<id>')));
      const command = source === 'page' ? text.command('--immediate') : advised;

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
