import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { config } from '../../../lib/config/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { allowWarning } from '../../support/stage/warnings.ts';
import { procedure } from './procedure.ts';
import { runCommand } from './terminal.ts';

const COUNT = '--at-least "$RUNNING"';

procedure(
  'a pipeline passes beside a crashed server, and fails beside a stuck or a rejecting one',
  {
    sections: ['docs/operating/change-configuration.md#Publish from a pipeline'],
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
      const command = text.command('limits.json --at-least').replace('"$RUNNING"', `${running}`);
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

test.each([
  { uploads: 20, exitCode: 0, served: 20 },
  { uploads: 500, exitCode: 1, served: 1 },
])('a pipeline that rolls out $uploads leaves all servers with $served', async (row) => {
  allowWarning('HOLDFAST_CONFIG_REJECTED');
  const page = readFileSync('docs/operating/change-configuration.md', 'utf8');
  const [command = ''] = /holdfast config set .* --rollout .*/.exec(page) ?? [];
  const table = new VirtualTable();
  const { clock } = table;
  await clock.run(config(table.process('admin').holdfast, 'limits').publish({ uploads: 1 }));
  const schema = z.object({ uploads: z.number().max(100) });
  const servers = ['a', 'b', 'c'].map((label) =>
    config(table.process(label).holdfast, 'limits', { schema, report: true }),
  );
  await clock.run(Promise.all(servers.map((server) => server.ready())));
  const line = command.replace('"$RUNNING"', '3');
  const { exitCode } = await clock.run(runCommand(table, line, { file: { uploads: row.uploads } }));
  await clock.advance(10_000);
  expect(exitCode).toBe(row.exitCode);
  expect(servers.map(({ current }) => current.uploads)).toEqual(Array(3).fill(row.served));
});
