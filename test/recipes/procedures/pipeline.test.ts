import { z } from 'zod';
import { config } from '../../../lib/config/index.ts';
import { allowWarning } from '../../support/stage/warnings.ts';
import { section } from '../passage.ts';
import { procedure } from './procedure.ts';

const PIPELINE = section(
  'docs/command-line.md#Publish from a pipeline',
  `
1. In your servers and Lambda functions, pass \`report: true\` to \`config()\`. They need write access to the table for their reports.
   In servers, also [call \`close()\` on SIGTERM](shutdown.md). In scripts and cron jobs, omit \`report\`.
2. [Name your schemas](#check-changes-against-your-schema), and check the file for each pull request. The check needs read access to
   the table, prints the old and the new values, and fails during a rollout:

   \`\`\`sh
   npx --no -- holdfast config set limits limits.json --dry-run
   \`\`\`

3. Deploy the code that accepts the new values, and wait until the old servers have stopped.
4. Set \`RUNNING\` to the number of your server processes, as your orchestrator counts them. If only Lambda functions read the document,
   set it to 1, and keep calling a function during the next step.
5. Publish the file, and let every exit code but 0 fail the job.

   \`\`\`sh
   npx --no -- holdfast config set limits limits.json --at-least "$RUNNING"
   \`\`\`

   The command waits for up to a minute. A function sees the version only when its cache expires, so the wait must outlast that
   cache by ten seconds. For a cache of five minutes, add \`--timeout 310s\`. With a shorter wait, the command can exit with 0
   while a function still serves the old version.

6. If the job fails, the version may be live. Read the output. Then either [roll back](#roll-back-a-configuration), or remove the cause
   and repeat from step 4.

**The file replaces every change that was made by hand, including a kill switch.** The command names the changed keys, but doesn't
stop. Keep kill switches in a document that no pipeline publishes.

Exit code 0 means that enough processes have accepted the version, and that [no other has rejected it in
time](reference/configuration.md#wait-for-a-number-of-readers). It doesn't show that they still work, so keep your health checks.
Even after a wait that outlasts every function's cache, exit code 0 can mislead:

- **A server that polls less often than every 15 seconds can reject the version after exit code 0**, if others have filled the count.
  A server with [hints](events.md#hints) polls every 30 seconds by default, so one lost hint is enough. Run \`config status\` again
  after your servers' longest polling interval.
- **A busy Lambda function counts too, and so does each start of a server that keeps crashing.** They can fill the count in place of a
  server that is stuck.
`,
);

const COUNT = '--at-least "$RUNNING"';

procedure(
  'a pipeline passes beside a crashed server, and fails beside a stuck or a rejecting one',
  {
    passages: [PIPELINE],
    faults: {},
    slowMs: 10_000,
    controls: [
      { edits: [{ find: ' --dry-run', replace: '' }], violation: 'a pull request publishes' },
      { edits: [{ find: COUNT, replace: '--wait' }], violation: 'a healthy fleet fails' },
      { edits: [{ find: COUNT, replace: '--at-least 1' }], violation: 'a stuck server passes' },
      { edits: [{ find: COUNT, replace: '' }], violation: 'a rejection passes' },
    ],
  },
  async ({ world, text, person }) => {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    const stored = config<{ uploads: number }>(world.observer(), 'limits');
    await stored.publish({ uploads: 1 });
    const start = async (label: string, { most = 100, pollMs = 5_000 } = {}) => {
      const process = world.process(label);
      const schema = z.object({ uploads: z.number().max(most) });
      const limits = config(process.holdfast, 'limits', { schema, pollMs, report: true });
      await limits.ready();
      await world.sleep(1_000);
      return { ...process, limits };
    };
    const passes = async (uploads: number, running: number) => {
      const command = text.command('$RUNNING').replace('"$RUNNING"', `${running}`);
      return (await person.type(command, { file: { uploads } })).exitCode === 0;
    };
    const web = await start('web', { pollMs: 1_000 });
    (await start('crashed')).kill();

    await person.type(text.command('limits.json --dry-run'), { file: { uploads: 2 } });
    world.check((await stored.get({ maxAgeMs: 0 })).version === 1, 'a pull request publishes');

    const old = await start('old', { most: 10 });
    world.check(!(await passes(20, 1)), 'a rejection passes');
    old.kill();
    await person.follow([async () => world.check(await passes(20, 1), 'a healthy fleet fails')]);
    world.check(web.limits.current.uploads === 20, 'the change is missing');

    await start('stuck', { pollMs: 3_600_000 });
    world.check(!(await passes(30, 2)), 'a stuck server passes');
  },
);
