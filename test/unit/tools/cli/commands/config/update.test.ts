import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { config } from '../../../../../../lib/config/index.ts';
import { formatPath } from '../../../../../../tools/admin/document/paths.ts';
import { applyEdits } from '../../../../../../tools/cli/commands/config/update/apply-edits.ts';
import { parseEdits } from '../../../../../../tools/cli/commands/config/update/parse-edits.ts';
import { runWords, TestTerminal } from '../../../../../support/system/command-line.ts';
import { Fleet, LIMITS, OFF, STAGED } from './fleet.ts';

const START = { ...LIMITS, until: null, 'a.b': 1, a: { b: 1 } };

test.each([
  ['payouts=false pool.max=-1.5', { payouts: false, pool: { max: -1.5 } }],
  ['tag=2.10', { tag: '2.10' }],
  ['tag=/?a=1,b=2', { tag: '/?a=1,b=2' }],
  ['until=7', { until: 7 }],
  ['until=noon', { until: 'noon' }],
  ['hosts.1=c', { hosts: ['a', 'c'] }],
  ['a.b=2', { 'a.b': 2 }],
  ['--set-json tag="" --set-json uploads=null', { tag: '', uploads: null }],
  ['--set-json pool.eu\\.west=[1]', { pool: { max: 5, 'eu.west': [1] } }],
  ['payouts=false --unset tag', { payouts: false, tag: undefined }],
])('update %s makes one version, also when it is repeated', async (words, changes) => {
  const fleet = await Fleet.with(START);
  for (const ending of ['This is version 2.', 'Nothing was changed']) {
    const { exitCode, text } = await fleet.type(`update limits ${words}`);
    expect([exitCode, text]).toEqual([0, expect.stringContaining(ending)]);
  }
  expect(await fleet.newest()).toEqual([2, { ...START, ...changes }]);
});

test.each([
  ['uploads=20 payuots=false', 1, 'did you mean payouts?'],
  ['pool.size=1', 1, '(it has pool.max). To add a setting, use --set-json'],
  ['constructor=1', 1, 'has no constructor'],
  ['hosts.length=0', 1, 'has no hosts.length'],
  ['payouts=off', 1, 'expected true or false'],
  ['uploads=30s', 1, 'expected a number'],
  ['pool=5', 1, 'a key inside of it'],
  ['hosts=c', 1, 'one element of this array'],
  ['--set-json hosts.2="c"', 1, 'set the whole array'],
  ['tag=', 1, '--set-json'],
  ['tag=null', 1, '--set-json'],
  ['tag="v2"', 1, '--set-json'],
  ['--set-json flags.chat=false', 1, 'set the whole object'],
  ['hosts[0]=c', 1, 'For the existing setting, write hosts.0'],
  ['hosts[2]=c', 1, 'To change the length of hosts, set the whole array'],
  ['/pool/max=1', 1, 'For the existing setting, write pool.max'],
  ['pool:max=1', 1, 'For the existing setting, write pool.max'],
  ['--unset pool/max', 1, 'For the existing setting, write pool.max'],
  ['uploads=1,payouts=false', 1, 'To change payouts too, separate the settings with a space'],
  ['--unset payuots', 1, 'did you mean payouts?'],
  ['--unset hosts.0', 1, 'Set the whole array'],
  ['uploads=20 --expect 7', 1, 'expected version 7, found 1'],
  ['--set-json pay\u200bouts=false', 1, 'invisible character'],
  ['--set-json pool={"max\u200b":1}', 1, 'invisible character'],
  ['--unset pool.', 2, 'empty part'],
  ['pool.max=1 --unset pool', 2, 'changed twice'],
  ['tag=two words', 2, 'in quotes'],
  ['uploads=12345678901234567891', 2, 'uploads'],
  ['uploads=1e999', 2, 'uploads'],
  ['--set-json tag=v2', 2, 'not JSON'],
  ['', 2, 'key=value'],
  ['\u001b[2J=1', 1, '\\u001b[2J'],
])('update %j publishes nothing, and exits with %i', async (words, code, advice) => {
  const fleet = await Fleet.with();
  const { exitCode, text } = await fleet.type(`update limits ${words}`);
  expect([exitCode, text]).toEqual([code, expect.stringContaining(advice)]);
  expect(await fleet.newest()).toEqual([1, LIMITS]);
});

test.each([
  ['tag=db:1,payouts=true', { tag: 'db:1,payouts=true' }, 'To change payouts too'],
  ['tag=cn=app,dc=example', { tag: 'cn=app,dc=example' }, undefined],
  ['--set-json tag="a,payouts=true"', { tag: 'a,payouts=true' }, undefined],
  ['--set-json hosts[0]=1', { 'hosts[0]': 1 }, 'write hosts.0'],
  ['--set-json /api/users=1', { '/api/users': 1 }, undefined],
])(
  'update %s is stored as typed, and warns only of a likely mistake',
  async (words, changes, advice) => {
    const fleet = await Fleet.with();
    const { text } = await fleet.type(`update limits ${words}`);
    expect(/warning: .*/.exec(text)?.[0]).toEqual(advice && expect.stringContaining(advice));
    expect(await fleet.newest()).toEqual([2, { ...LIMITS, ...changes }]);
  },
);

test('each short key of special characters can be typed as it is printed', () => {
  const terminal = new TestTerminal();
  const longer = (keys: string[]) => keys.flatMap((key) => [...'a.=\\'].map((end) => key + end));
  for (const key of [[''], longer(['']), longer(longer(['']))].flatMap(longer)) {
    const settings = { name: 'limits', stored: { [key]: { [key]: 1 } }, schema: undefined };
    const edits = parseEdits(terminal, [`${formatPath([key, key])}=2`], {});
    expect(applyEdits(terminal, settings, edits).after).toEqual({ [key]: { [key]: 2 } });
  }
});

test.each(['--set', '--set-string', '--set=a=1'])(
  '%s leads to key=value, not to --unset',
  async (flag) => {
    const { exitCode, stderr } = await runWords(['config', 'update', 'limits', flag, 'a=1']);
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining('<name> key=value')]);
    expect(stderr).not.toContain('--unset');
  },
);

test('a key that may be a default of a rejected document is refused with that reason', () => {
  const settings = { name: 'limits', stored: { uploads: 0 }, schema: {} };
  const edit = { parts: ['payouts'], kind: 'text', text: 'false' } as const;
  expect(() => applyEdits(new TestTerminal(), settings, [edit])).toThrow(
    /doesn't accept the stored document.*--set-json/,
  );
});

test('a key with dots that is gone already stops no other change', async () => {
  const fleet = await Fleet.with();
  const { text } = await fleet.type('update limits payouts=false --unset pool.eu.west');
  expect(text).toContain('warning: nothing to unset');
  expect(await fleet.newest()).toEqual([2, OFF]);
});

test("a change inside a schema's default stores that object, and no other default", () => {
  const schema = { output: { uploads: 1, flags: { chat: true, search: true } } };
  const terminal = new TestTerminal();
  const edits = parseEdits(terminal, ['flags.chat=false'], {});
  const { after } = applyEdits(terminal, { name: 'limits', stored: {}, schema }, edits);
  expect(after).toEqual({ flags: { chat: false, search: true } });
});

test.each([
  { option: '', exitCode: 0, newest: [3, { ...OFF, uploads: 20 }] },
  { option: '--expect 1', exitCode: 1, newest: [2, { ...LIMITS, uploads: 20 }] },
])("an update $option that loses a race keeps the winner's change", async (row) => {
  const fleet = await Fleet.with();
  // The colleague's two writes then end between the command's first read and its last write.
  const command = fleet.begin(`update limits payouts=false ${row.option}`);
  await fleet.run(fleet.colleague.publish({ ...LIMITS, uploads: 20 }, { expectedVersion: 1 }));
  expect((await fleet.run(command)).exitCode).toBe(row.exitCode);
  expect(await fleet.newest()).toEqual(row.newest);
});

test('an update creates a deleted document only with the --expect that it advises', async () => {
  const fleet = await Fleet.with();
  await fleet.run(fleet.colleague.delete());
  const line = 'update limits --set-json uploads=1';
  const { exitCode, text } = await fleet.type(line);
  expect(exitCode).toBe(1);
  await fleet.type(`${line} ${/--expect \d+/.exec(text)}`);
  expect(await fleet.newest()).toEqual([3, { uploads: 1 }]);
});

test('an update spreads neither a staged nor an aborted version', async () => {
  const fleet = await Fleet.with();
  await fleet.run(fleet.colleague.publish({ ...OFF, uploads: 99 }, STAGED));
  for (const line of ['update limits payouts=false', 'set limits limits.json --dry-run']) {
    const { exitCode, text } = await fleet.type(line, { file: OFF });
    expect([exitCode, text]).toEqual([1, expect.stringMatching(/abort --version 2.*finish/)]);
  }
  await fleet.run(fleet.colleague.rollout.abort());
  await fleet.type('update limits payouts=false');
  expect(await fleet.newest()).toEqual([3, OFF]);
});

const CHANGES = ['update limits payouts=false', 'set limits limits.json'];

test.each(CHANGES)('%s --dry-run shows the change, and neither writes nor waits', async (line) => {
  const fleet = await Fleet.with();
  const { exitCode, text } = await fleet.type(`${line} --dry-run --wait`, { file: OFF });
  expect([exitCode, text]).toEqual([
    0,
    expect.stringContaining('- payouts: true\n+ payouts: false'),
  ]);
  expect(await fleet.newest()).toEqual([1, LIMITS]);
});

test.each([...CHANGES, 'edit limits'])(
  '%s warns only on top of a rejected version',
  async (line) => {
    for (const uploads of [0, 1]) {
      const fleet = await Fleet.with({ ...LIMITS, uploads });
      await fleet.server('web', {
        schema: z.object({ uploads: z.number().min(1) }),
        fallback: LIMITS,
      });
      const { exitCode, text } = await fleet.type(line, { file: { ...OFF, uploads } });
      expect([exitCode, /warning: .*web.*uploads/.test(text)]).toEqual([0, uploads === 0]);
    }
  },
);

test('the commands of the first hour print what the page says', async () => {
  const page = readFileSync('docs/start/first-hour.md', 'utf8');
  const [create = '', change = '', undo = ''] =
    page.match(/(?<=npx holdfast config )[^`\n]+/g) ?? [];
  const file = JSON.parse(/echo '(.*)'/.exec(page)?.[1] ?? '');
  const fleet = new Fleet();
  for (const label of ['first', 'second']) {
    const options = { fallback: file, report: true };
    await fleet.run(config(fleet.process(label).holdfast, 'thumbnails', options).ready());
  }
  await fleet.type(create, { file });
  expect((await fleet.type(change)).text).toContain(/and prints `(.*?)`/.exec(page)?.[1]);
  const [, ...mistakes] = /such as `(\w+=\w+)` or `(\w+=\w+)`/.exec(page) ?? [];
  expect(mistakes).toHaveLength(2);
  for (const word of mistakes)
    expect((await fleet.type(`update thumbnails ${word}`)).exitCode).toBe(1);
  expect((await fleet.type(undo)).text).toContain('Restored version 1. This is version 3.');
});
