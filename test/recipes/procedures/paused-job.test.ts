import { schedule } from '../../../lib/api/schedule.ts';
import { section } from '../passage.ts';
import { procedure } from './procedure.ts';

const DUE_AT = Date.parse('2030-03-18T03:00:00Z');

const RENAME = section(
  'docs/schedules.md#Rename a job',
  `
A new name is a new job, so changing the name can repeat or skip a run. Instead, deploy both names, and split
their work at a time of your choice:

[program 58c4ccce]

1. Choose a switch time, \`switchAt\`, by which your deployment will have finished.
2. Deploy the version with both names.
3. If \`report\` is paused, pause the new name too, before the switch time. From now on, **always pause and resume both names.**

   \`\`\`sh
   npx holdfast schedule pause sales-report
   \`\`\`

4. Wait until the switch time has passed and the old job has finished its last run.
5. Remove \`report\` from your code, and deploy.
6. Delete the old job:

   \`\`\`sh
   npx holdfast schedule delete report
   \`\`\`

**If you roll back before the switch time, choose a new time** for your next attempt.

> [!WARNING]
> After the switch time, never return to the original code, which would repeat the new job's work. Returning to the
> version with both names is safe.
`,
);

procedure(
  'a paused job stays paused when it is renamed',
  {
    passages: [RENAME],
    faults: {},
    slowMs: 20_000,
    controls: [{ variation: 'pauses only the old name', violation: 'the paused job runs' }],
  },
  async ({ world, text, person, varies }) => {
    const { clock } = world.table;
    await world.sleep(DUE_AT - 120_000 - clock.wallMs());
    const send = async () => world.check(false, 'the paused job runs');
    const original = world.process('original').holdfast;
    await schedule(original, 'report', '0 3 * * *', send).pause();

    const { holdfast } = world.process('both');
    const switchAt = DUE_AT - 10_000;
    await text.block('switchAt')({ holdfast, send, switchAt, process: { once: () => {} } });
    await world.sleep(1_000);
    await original.close();
    await person.hesitate();
    if (!varies('pauses only the old name')) {
      await person.follow([() => person.type(text.command('schedule pause'))]);
    }
    await world.sleep(switchAt - clock.wallMs());
    schedule(world.process('renamed').holdfast, 'sales-report', '0 3 * * *', send);
    await holdfast.close();
    const { exitCode } = await person.type(text.command('schedule delete'));
    world.check(exitCode === 0, 'the old job stays');
    await world.sleep(70_000);
  },
);
