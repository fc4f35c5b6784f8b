import { z } from 'zod';
import { config } from '../../../lib/config/index.ts';
import { introduction, message, section } from '../passage.ts';
import { procedure } from './procedure.ts';

const FLAGS = section(
  'docs/flags.md#Turn a flag on or off',
  `
Create the document once, with all your flags. \`config set\` replaces the whole document, and \`--expect 0\` makes the
command fail if the document already exists:

\`\`\`sh
echo '{ "salesOpen": false }' > flags.json
npx holdfast config set flags flags.json --expect 0
\`\`\`

From then on, change flags in your editor:

\`\`\`sh
npx holdfast config edit flags --note 'the sale begins'
\`\`\`

To undo a change, edit the flag again. **A rollback also undoes all later changes**, such as a kill switch. To return
the whole document to its last good version, pass that as \`--to\`:

\`\`\`sh
npx holdfast config history flags
npx holdfast config rollback flags --to 1
\`\`\`

The [command line](command-line.md) gets the table's name from \`HOLDFAST_TABLE\` or \`--table\`. It [doesn't know your
schema](command-line.md#change-a-configuration). To see what your application rejects, [read with
\`report: true\`](reference/configuration.md#see-which-version-each-process-uses).

To change one flag from code, call [\`update\`](configuration.md#change-a-document), and copy the other flags. Until a document
is published, start from your fallback:

[program b3dd4ec8]
`,
);

procedure(
  'undoing one flag keeps a later kill switch',
  {
    passages: [FLAGS],
    faults: {},
    controls: [{ variation: 'rolls the document back', violation: 'the kill switch is undone' }],
  },
  async ({ world, text, person, varies }) => {
    const flags = config<{ banner: string; payouts: boolean }>(world.observer(), 'flags');
    await flags.publish({ banner: 'right', payouts: true });
    await flags.publish({ banner: 'wrong', payouts: true });
    const colleague = world.callers(1, 10_000, () =>
      flags.update((all) => ({ banner: `${all?.banner}`, payouts: false })),
    );
    const command = text.command(
      varies('rolls the document back') ? 'config rollback' : 'config edit',
    );
    await person.hesitate();
    await person.follow([
      () => person.type(command, { edit: (content) => content.replace('wrong', 'right') }),
    ]);
    await colleague;
    const { value } = await flags.get({ maxAgeMs: 0 });
    world.check(!value.payouts, 'the kill switch is undone');
    world.check(value.banner === 'right', 'the change stays');
  },
);

type Limits = { pool: number; payouts: boolean; uploads: number };

const REPLACE = section(
  'docs/command-line.md#Replace a configuration with a file',
  `
**\`config set\` replaces the whole document, so it removes every setting that your file lacks.** Start from the newest version:

1. Find the number of the newest version, which is 7 in this example:

   \`\`\`sh
   npx holdfast config history limits
   \`\`\`

2. Save that version in a file:

   \`\`\`sh
   npx holdfast config get limits --version 7 > limits.json
   \`\`\`

3. Make your change in the file. The command accepts [JSON or YAML](reference/commands.md#file-formats).
4. Publish the file:

   \`\`\`sh
   npx holdfast config set limits limits.json --expect 7 --note 'the new servers are up'
   \`\`\`

5. If the command fails because version 7 is no longer the newest, or because its rollout was aborted, start again at step 2 with
   the version that the error names.

As after an edit, [check that your processes have accepted the version](#change-a-configuration).
`,
);

const CONFLICT = message(
  'the conflict of config set',
  `
holdfast: config 'limits': expected version {*}, found {*}; see what has changed with
\`holdfast config history limits\`. A version whose rollout was aborted doesn't count.
Get version {*} again, make your change in it, and pass --expect {*}
`,
);

procedure(
  'the advice after a conflict of `config set` keeps what has happened meanwhile',
  {
    passages: [REPLACE, CONFLICT],
    faults: {},
    slowMs: 10_000,
    controls: [
      { variation: 'keeps the old file', violation: 'an aborted version is published' },
      { variation: 'keeps the old file', violation: 'the kill switch is undone' },
      { edits: [{ find: ' --expect 7', replace: '' }], violation: 'the kill switch is undone' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const limits = config<Limits>(world.observer(), 'limits');
    const good = { pool: 10, payouts: true, uploads: 1 };
    const isAborted = world.random.chance(0.5);
    for (let version = 1; version < 7; version += 1) await limits.publish(good);
    const rollout = { steps: [{ percent: 10, forMs: 600_000 }] };
    await limits.publish({ ...good, pool: 500 }, isAborted ? { rollout } : {});

    const forVersion = (has: string, version: string) =>
      text.command(has).replace(' 7', ` ${version}`).replace(/ > .*/, '');
    const prepare = async (version: string) => {
      const { data } = await person.type(forVersion('config get', version));
      return { ...(data as Limits), uploads: 2 };
    };
    const { data: history } = await person.type(text.command('config history'));
    const newest = `${(history as { version: number }[])[0]?.version}`;
    let file = await prepare(newest);
    if (isAborted) await limits.rollout.abort();
    const colleague = world.callers(1, 20_000, () =>
      limits.update((all = good) => ({ ...all, payouts: false })),
    );
    const set = async (version: string): Promise<void> => {
      await person.hesitate();
      const { exitCode, text: advice } = await person.type(forVersion('config set', version), {
        file,
      });
      if (exitCode === 0) return;
      text.read(CONFLICT, advice);
      const [, found = ''] = /--expect (\d+)/.exec(advice) ?? [];
      if (!varies('keeps the old file')) file = await prepare(found);
      await set(found);
    };
    await person.follow([() => set(newest)]);
    await colleague;
    const { value } = await limits.get({ maxAgeMs: 0 });
    world.check(!isAborted || value.pool === good.pool, 'an aborted version is published');
    world.check(!value.payouts, 'the kill switch is undone');
    world.check(value.uploads === 2, 'the change is missing');
  },
);

const CHANGE = introduction(
  'docs/command-line.md#Change a configuration',
  `
The command line doesn't know your schema. If an application's schema rejects your change, that application keeps the last valid
version. Steps 3 and 4 check for that, but they show only processes that pass
[\`report: true\`](reference/configuration.md#see-which-version-each-process-uses) to \`config()\`.

1. Open the document in your editor:

   \`\`\`sh
   npx holdfast config edit limits --note 'the new servers are up'
   \`\`\`

2. Change the setting, save the file, and close the editor. The command publishes the document, and prints the number of the new
   version. If it fails because somebody else has published a version meanwhile, start again at step 1.
3. When your processes have [read the document again](configuration.md#options), check that none has rejected the version:

   \`\`\`sh
   npx holdfast config history limits
   \`\`\`

   A rejection appears below the list, as \`Version 8 of limits is rejected by …\`, with the reason. To correct the value, start
   again at step 1.
4. To see how many processes have accepted the version, open the document in [the console](console.md):

   \`\`\`sh
   npx holdfast console
   \`\`\`

A script can [wait until every process has the version](rollouts.md#wait-until-every-process-has-the-new-version).
\`config diff limits\` shows the differences between the two newest versions, and ignores the order of keys. To stop a
[staged rollout](rollouts.md#roll-out-a-change-in-stages), run \`config rollout limits abort\`.
`,
);

procedure(
  'a change of one setting keeps the others, and reaches the readers despite a typo',
  {
    passages: [CHANGE],
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [{ find: 'config edit limits', replace: 'config set limits limits.json' }],
        violation: 'the kill switch is undone',
      },
      { variation: "doesn't look for rejections", violation: 'the change is missing' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const stored = config<Partial<Limits>>(world.observer(), 'limits');
    await stored.publish({ payouts: true, uploads: 1 });
    const schema = z.object({ payouts: z.boolean().default(true), uploads: z.number() });
    const reader = config(world.process('server').holdfast, 'limits', { schema, report: true });
    await reader.ready();
    const colleague = world.callers(1, 10_000, () =>
      stored.update((all) => ({ ...all, payouts: false })),
    );
    const change = async (uploads: unknown): Promise<void> => {
      const edit = (content: string) => JSON.stringify({ ...JSON.parse(content), uploads });
      const command = text.command('--note');
      const keyboard = command.includes('limits.json') ? { file: { uploads } } : { edit };
      if ((await person.type(command, keyboard)).exitCode !== 0) return change(uploads);
      await world.sleep(20_000);
      if (varies("doesn't look for rejections")) return;
      const { data } = await person.type(text.command('config history'));
      if ((data as { rejected: unknown[] }[])[0]?.rejected.length) await change(2);
    };
    await person.follow([() => change('2')]);
    await colleague;
    // The console shows these reports.
    const [report] = await stored.readers();
    const { value, version } = await stored.get({ maxAgeMs: 0 });
    world.check(value.payouts === false, 'the kill switch is undone');
    world.check(
      report?.version === version && reader.current.uploads === 2,
      'the change is missing',
    );
  },
);
