import { claims } from '../../../lib/api/recipes.ts';
import { message, section } from '../passage.ts';
import { procedure } from './procedure.ts';

const LEASE_MS = 900_000;

const STEPS = section(
  'docs/operations.md#Release a claim',
  `
If a job crashes, its [claim](claims.md) remains until the lease expires. You can release the claim sooner. **Its owner isn't notified,
so a job that still runs would go on beside the next job.** It notices the loss only when it next uses the claim: \`extend\` returns
\`undefined\`, or \`tx.guard\` fails the transaction.

1. Find the claim's owner. If you don't know the name, \`npx holdfast ls claims\` lists the claims of all names.

   \`\`\`sh
   npx holdfast show claims jobs/acme
   \`\`\`

2. Run \`end\` with that owner, and without \`--yes\`. Leave its confirmation prompt open. If you omit the owner, \`end\` releases every
   claim on that name.

   \`\`\`sh
   npx holdfast end claims jobs/acme job-7
   \`\`\`

3. While the prompt is open, check that the job has stopped, and that no retry of it is running.
4. If nothing is running, confirm. \`end\` then releases the claim immediately.

A retry of the job can start between your check and your answer. \`end\` keeps the claim if the owner has acquired a new claim since the
prompt appeared, or has extended its claim to a later time. A retry still loses its claim in these cases:

- The retry doesn't move the claim's expiration time, as when it passes a shorter \`leaseMs\`.
- The retry extends the claim just as you confirm, between the command's last read and its write.
- The retry extends the claim, and you release it with \`--yes\` or in [the console](console.md). Neither checks for an extension.

If two jobs must never overlap, let the lease expire instead. [A guard](claims.md#write-only-while-you-have-the-claim) stops the
transactions of a job that has lost its claim.
`,
);
const QUESTION = message(
  'the question of end claims',
  `
Take claims jobs/acme from job-7? An owner is not told, and its work may go on beside that of the next. Only a guard stops its writes.
`,
);

procedure(
  "releasing a crashed job's claim spares the job's next run",
  {
    passages: [STEPS],
    faults: {},
    slowMs: 15_000,
    controls: [{ variation: 'checks before the command', violation: 'two jobs run' }],
  },
  async ({ world, text, person, traffic, varies }) => {
    const jobs = claims(world.process('service').holdfast, 'jobs/acme', { limit: 1 });
    const running = new Set<string>();
    const deliver = async (owner: string) => {
      const claim = await jobs.tryAcquire({ owner, leaseMs: LEASE_MS });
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
        if (!varies('checks before the command'))
          await person.type(command, { answer: hasStopped });
        else if (await hasStopped()) await person.type(command);
        await deliver('job-8');
      },
    ]);
    await stop();
    world.check(running.size <= 1, 'two jobs run');
    world.check(person.habit !== 'quick' || running.has('job-8'), 'the claim stays');
  },
);

for (const call of ['extend', 'tryAcquire'] as const) {
  procedure(
    `releasing a crashed job's claim spares a retry that calls ${call} within the lease`,
    {
      passages: [STEPS, QUESTION],
      faults: {},
      slowMs: 15_000,
      controls: [
        { variation: 'passes --yes', violation: 'two jobs run' },
        { variation: 'the retry has a shorter lease', violation: 'two jobs run' },
      ],
    },
    async ({ world, text, person, varies }) => {
      const jobs = claims(world.process('service').holdfast, 'jobs/acme', { limit: 1 });
      await jobs.tryAcquire({ owner: 'job-7', leaseMs: LEASE_MS });
      await world.sleep(10_000);

      // The person finds that the job has stopped. The retry starts before they act on that.
      const checkBeforeRetry = async () => {
        await person.hesitate();
        const leaseMs = varies('the retry has a shorter lease') ? 60_000 : LEASE_MS;
        await jobs[call]({ owner: 'job-7', leaseMs });
        return true;
      };
      const answer = (question: string) => {
        text.read(QUESTION, question);
        return checkBeforeRetry();
      };
      const command = text.command('end claims');
      const { exitCode } = varies('passes --yes')
        ? await checkBeforeRetry().then(() => person.type(`${command} --yes`))
        : await person.type(command, { answer });
      const next = await jobs.tryAcquire({ owner: 'job-8', leaseMs: LEASE_MS });
      world.check(!next.acquired, 'two jobs run');
      world.check(exitCode === 1, 'the command reports a release');
    },
  );
}
