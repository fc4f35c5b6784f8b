import { claims } from '../../../lib/api/recipes.ts';
import { procedure } from './procedure.ts';

procedure(
  "releasing a crashed job's claim spares the job's next run",
  {
    sections: ['docs/operations.md#Release a claim'],
    faults: {},
    slowMs: 15_000,
    controls: [
      {
        edits: [
          {
            find: "make sure that its work has stopped while the command's question is open",
            replace: 'first make sure that its work has stopped',
          },
        ],
        violation: 'two jobs run',
      },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const jobs = claims(world.process('service').holdfast, 'jobs/acme', { limit: 1 });
    const running = new Set<string>();
    const deliver = async (owner: string) => {
      const claim = await jobs.tryAcquire({ owner, leaseMs: 900_000 });
      if (claim.acquired && claim.isNew) running.add(owner);
    };
    // The first run crashes. Its message comes again when its lease is over.
    await jobs.tryAcquire({ owner: 'job-7', leaseMs: 20_000 });
    const stop = traffic(3_000, () => world.nowMs > 22_000 && deliver('job-7'));

    const hasStopped = async () => {
      const seen = !running.has('job-7');
      await person.hesitate();
      return seen;
    };
    const command = text.command('end claims');
    await person.follow([
      () => person.type(text.command('show claims')),
      async () => {
        if (text.says('question is open')) await person.type(command, { answer: hasStopped });
        else if (await hasStopped()) await person.type(command);
        await deliver('job-8');
      },
    ]);
    await stop();
    world.check(running.size <= 1, 'two jobs run');
    world.check(person.habit !== 'quick' || running.has('job-8'), 'the claim stays');
  },
);
