import { describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { chainOf } from '../../../../../../lib/config/chain.ts';
import { config } from '../../../../../../lib/config/index.ts';
import { runtimeOf } from '../../../../../../lib/core/runtime/runtime.ts';
import { awaitReaders } from '../../../../../../tools/cli/commands/config/status/await-readers.ts';
import { formatStatus } from '../../../../../../tools/cli/commands/config/status/format-status.ts';
import * as signals from '../../../../../../tools/cli/processes/signals.ts';
import { TestTerminal } from '../../../../../support/system/command-line.ts';
import { Fleet, LIMITS, OFF, STAGED, SWITCH_OFF, statesIn } from './fleet.ts';

const schema = z.object({ uploads: z.number().max(50, 'too \u001b[2J many') });

test.each([
  'update limits payouts=false',
  'set limits limits.json',
  'edit limits',
  'rollback limits --to 1',
  'delete limits',
])('%s --wait ends when the servers have its version', async (line) => {
  const fleet = await Fleet.with();
  const servers = [await fleet.server('web-1'), await fleet.server('web-2', { pollMs: 20_000 })];
  const { exitCode, data, text } = await fleet.type(`${line} --wait`, { file: OFF });
  expect([exitCode, ...servers.map(({ version }) => version)]).toEqual([0, 2, 2]);
  expect(data).toMatchObject({ version: 2, outcome: 'confirmed', applied: 2, total: 2 });
  expect(text).toContain('holdfast: 1 of 2 readers have version 2, 1 behind.');
  expect(text.includes('confirmed')).toBe(!line.startsWith('delete'));
});

test('silent readers are named, and leave a version unconfirmed unless --at-least is met', async () => {
  const fleet = await Fleet.with();
  await fleet.server('web');
  for (let count = 0; count < 7; count++) await fleet.slowServer(`silent-${count}`);
  const { exitCode, text } = await fleet.type(`${SWITCH_OFF} --timeout 8s`);
  expect(exitCode).toBe(3);
  expect(text).toMatch(/silent-4 +behind.*and 2 more.*stays published.*--at-least/s);
  expect((await fleet.type('status limits --at-least 1')).exitCode).toBe(0);
  expect((await fleet.type('status limits --at-least 2')).exitCode).toBe(3);
});

test('one rejection fails a wait, stays text, and does not fail the repair', async () => {
  const fleet = await Fleet.with();
  await fleet.server('old\u001b[2J', { schema });
  const { exitCode, text } = await fleet.type('update limits uploads=99 --wait');
  expect([exitCode, text]).toEqual([1, expect.stringMatching(/old.*rejected.*uploads: too/)]);
  expect(text).not.toContain('\u001b');
  await fleet.server('new');
  expect((await fleet.type('status limits --at-least 1')).exitCode).toBe(1);
  expect((await fleet.type('update limits uploads=20 --wait')).exitCode).toBe(0);
});

test('a silent reader is named as text, with its age and a command that checks again', async () => {
  const fleet = await Fleet.with();
  await fleet.server('web');
  await fleet.slowServer('gone\u001b[2J');
  await fleet.advance(120_000);
  const { text } = await fleet.type(`${SWITCH_OFF} --timeout 8s`);
  expect(text).toContain('Silent since before the change: "gone\\u001b[2J" (reported 2 min ago).');
  expect(text).not.toContain('\u001b');
  const [, advised = ''] = /`holdfast config (status.*)`/.exec(text) ?? [];
  expect(advised).toBe('status limits --version 2 --wait --at-least N');
  expect((await fleet.type(advised.replace('N', '1'))).exitCode).toBe(0);
});

test('a wait with a long --timeout says after a minute why it goes on', async () => {
  const fleet = await Fleet.with();
  await fleet.slowServer('gone');
  const { text } = await fleet.type(`${SWITCH_OFF} --timeout 65s`);
  expect(text.match(/after 1 min.*/g)).toEqual([
    'after 1 min, readers are still behind. Waiting for up to 65 s in all, as --timeout allows',
  ]);
});

test('a long wait says that it goes on because of an outage', async () => {
  const fleet = await Fleet.with();
  const operator = fleet.process('operator');
  operator.isCutOff = () => true;
  const chain = chainOf(runtimeOf(operator.holdfast), 'limits');
  const terminal = new TestTerminal();
  await fleet.run(awaitReaders(terminal, chain, { version: 1 }, { wait: true, timeout: 180_000 }));
  expect(terminal.takeErrors()).toEqual([expect.stringMatching(/can't be read.*up to 3 min/)]);
});

describe('a filled count', () => {
  test('waits for a server that rejects the version at its next poll', async () => {
    const fleet = await Fleet.with();
    await fleet.server('new', { pollMs: 200 });
    const poll = await fleet.slowServer('old', { schema });
    const command = fleet.begin('update limits uploads=99 --at-least 1');
    await fleet.advance(13_000);
    await poll();
    expect((await fleet.run(command)).exitCode).toBe(1);
  });

  test('waits only for a reader that is behind, and only while the version is young', async () => {
    const fleet = await Fleet.with();
    await fleet.server('web', { pollMs: 200 });
    const expectPass = async (line: string, [least, most]: readonly [number, number]) => {
      const { exitCode, seconds } = await fleet.timed(`${line} --at-least 1`);
      expect([exitCode, seconds >= least && seconds < most], line).toEqual([0, true]);
    };
    await expectPass('update limits uploads=1', [0, 2]);
    await fleet.slowServer('gone');
    await expectPass('update limits uploads=2 --timeout 4s', [4, 5]);
    await expectPass('status limits', [0, 1]);
    await expectPass('update limits uploads=3', [15, 19]);
    await expectPass('status limits --wait', [0, 1]);
  });

  test('survives a reader that closes', async () => {
    const fleet = await Fleet.with();
    const { holdfast } = fleet.process('web');
    await fleet.run(config(holdfast, 'limits', { report: true, pollMs: 200 }).ready());
    await fleet.slowServer('gone');
    const command = fleet.begin('update limits payouts=false --at-least 1');
    await fleet.advance(5_000);
    await fleet.run(holdfast.close());
    expect(await fleet.run(command)).toMatchObject({ exitCode: 0, data: { applied: 1 } });
  });

  test.each([
    { failsAfterMs: 8_500, outcome: 'confirmed' },
    { failsAfterMs: 2_500, outcome: 'unconfirmed' },
  ])('is $outcome if the table fails after $failsAfterMs ms of 10,000', async (row) => {
    const fleet = await Fleet.with();
    await fleet.server('web', { pollMs: 200 });
    await fleet.slowServer('gone');
    await fleet.run(fleet.colleague.publish(OFF));
    const operator = fleet.process('operator');
    const chain = chainOf(runtimeOf(operator.holdfast), 'limits');
    const options = { wait: true, atLeast: 1, timeout: 10_000 };
    const waiting = awaitReaders(new TestTerminal(), chain, { version: 2 }, options);
    await fleet.advance(row.failsAfterMs);
    operator.isCutOff = () => true;
    expect((await fleet.run(waiting)).outcome).toBe(row.outcome);
  });
});

test('the way out of an old rejection works only once the rejecting server has ended', async () => {
  const fleet = await Fleet.with();
  await fleet.server('new');
  const old = fleet.process('old');
  await fleet.run(config(old.holdfast, 'limits', { schema, report: true }).ready());
  const change = 'update limits uploads=99 --at-least 1';
  const first = await fleet.type(change);
  expect([first.exitCode, first.text.includes('config set')]).toEqual([1, false]);
  const followAdvice = async (line: string) => {
    const { exitCode, text } = await fleet.type(line);
    expect([exitCode, text]).toEqual([1, expect.stringMatching(/Rejected by old \(reported/)]);
    const [, get = '', set = ''] =
      /`holdfast config (.*) \| holdfast config (.*)`/.exec(text) ?? [];
    const { data: file } = await fleet.type(get);
    return (await fleet.type(set.replace('--at-least N', '--at-least 1'), { file })).exitCode;
  };
  expect(await followAdvice(change)).toBe(1);
  old.clock.stop();
  expect(await followAdvice('status limits')).toBe(0);
  expect(await fleet.newest()).toEqual([4, { ...LIMITS, uploads: 99 }]);
});

test.each([
  { to: 1, line: SWITCH_OFF, exitCode: 0 },
  { to: 2, line: SWITCH_OFF, exitCode: 1 },
  { to: 'a deletion', line: 'update limits --unset tag --wait', exitCode: 1 },
])('values decide: going back to $to causes exit code $exitCode', async (row) => {
  const fleet = await Fleet.with({ ...OFF, uploads: 1 });
  const { colleague } = fleet;
  await fleet.run(colleague.publish(LIMITS));
  const poll = await fleet.slowServer('web', { fallback: LIMITS });
  const command = fleet.begin(row.line);
  await fleet.advance(1_500);
  const { to } = row;
  await fleet.run(typeof to === 'number' ? colleague.rollback({ to }) : colleague.delete());
  await poll();
  expect((await fleet.run(command)).exitCode).toBe(row.exitCode);
});

test('without readers, only a wait with --timeout lasts until a server starts', async () => {
  const fleet = await Fleet.with();
  const plain = await fleet.run(fleet.begin(SWITCH_OFF), 1_000);
  expect([plain.exitCode, plain.text]).toEqual([3, expect.stringContaining('--timeout')]);
  const patient = fleet.begin(`${SWITCH_OFF} --timeout 30s`);
  await fleet.advance(10_000);
  await fleet.server('web');
  expect((await fleet.run(patient)).exitCode).toBe(0);
});

describe('a colleague who acts during the wait', () => {
  type Act = (limits: Fleet['colleague']) => Promise<unknown>;
  const SET = 'set limits limits.json --wait';

  test.each<[string, number, string, Act]>([
    ['changes another key', 0, SWITCH_OFF, (it) => it.publish({ ...OFF, uploads: 1 })],
    ['stages another key', 0, SWITCH_OFF, (it) => it.publish({ ...OFF, uploads: 1 }, STAGED)],
    ['publishes the old value', 1, SWITCH_OFF, (it) => it.publish(LIMITS)],
    ['stages the old value', 1, SWITCH_OFF, (it) => it.publish(LIMITS, STAGED)],
    ['drops the key', 1, SWITCH_OFF, (it) => it.publish({ uploads: 1 })],
    ['rolls back', 1, SWITCH_OFF, (it) => it.rollback()],
    ['deletes the document', 1, SWITCH_OFF, (it) => it.delete()],
    [
      'changes a key that was named with its old value',
      1,
      `${SWITCH_OFF} tag=v1`,
      (it) => it.publish({ ...OFF, tag: 'v2' }),
    ],
    ['restores an unset key', 1, `${SWITCH_OFF} --unset tag`, (it) => it.publish(OFF)],
    ['keeps a shortened array', 0, SET, (it) => it.publish({ ...OFF, hosts: ['a'] })],
    ['restores an element elsewhere', 1, SET, (it) => it.publish({ ...LIMITS, hosts: ['b'] })],
    ['recreates the document', 1, 'delete limits --wait', (it) => it.publish(LIMITS)],
  ])('and %s causes exit code %i', async (_, exitCode, line, act) => {
    const fleet = await Fleet.with();
    const poll = await fleet.slowServer('web', { fallback: LIMITS });
    const command = fleet.begin(line, { file: { ...LIMITS, hosts: ['a'] } });
    await fleet.advance(1_500);
    await fleet.run(act(fleet.colleague));
    await poll();
    expect(await fleet.run(command)).toMatchObject({ exitCode, data: { version: 2 } });
  });
});

test('a change that was overwritten and made again is confirmed only when readers have it', async () => {
  const fleet = await Fleet.with();
  const polls = [await fleet.slowServer('web'), await fleet.slowServer('strict', { schema })];
  for (const value of [OFF, { ...LIMITS, uploads: 99 }])
    await fleet.run(fleet.colleague.publish(value));
  for (const poll of polls) await poll();
  const status = () => fleet.type('status limits --version 2');
  expect((await status()).text).toContain('Version 3 has overwritten payouts.');
  await fleet.run(fleet.colleague.publish(OFF));
  // The strict server runs version 2 in place of version 3, which it rejects.
  expect(statesIn(await status())).toEqual({ web: 'behind', strict: 'applied' });
  for (const poll of polls) await poll();
  expect((await status()).exitCode).toBe(0);
});

test('a staged version is not confirmed while users can still get the old one', async () => {
  const fleet = await Fleet.with();
  await fleet.run(fleet.colleague.publish(OFF, STAGED));
  await fleet.server('web');
  const staged = await fleet.type('status limits');
  expect([staged.exitCode, statesIn(staged)]).toEqual([3, { web: 'applied' }]);
  expect((await fleet.type('status limits --at-least 1')).exitCode).toBe(0);
  await fleet.advance(125_000);
  expect((await fleet.type('status limits')).exitCode).toBe(0);
});

test('after an abort, the old version is confirmed only when readers are back on it', async () => {
  const fleet = await Fleet.with();
  await fleet.run(fleet.colleague.publish(OFF, STAGED));
  const poll = await fleet.slowServer('web');
  await fleet.run(fleet.colleague.rollout.abort());
  expect((await fleet.type('status limits --version 2')).exitCode).toBe(1);
  expect((await fleet.type('status limits')).exitCode).toBe(3);
  await poll();
  expect(await fleet.type('status limits')).toMatchObject({ exitCode: 0, data: { version: 1 } });
});

test('Ctrl+C ends a wait, which says that the version stays published', async () => {
  using listening = vi.spyOn(signals, 'onStop');
  const fleet = await Fleet.with();
  await fleet.slowServer('web');
  const command = fleet.begin(SWITCH_OFF);
  await fleet.advance(1_500);
  listening.mock.lastCall?.[0]('SIGINT');
  const { exitCode, text } = await fleet.run(command, 100);
  expect([exitCode, text]).toEqual([130, expect.stringContaining('stays published')]);
});

test.each([
  { outageMs: 20_000, exitCode: 0, text: 'is confirmed' },
  { outageMs: 90_000, exitCode: 3, text: "The reports can't be read" },
])(
  'a wait exits with $exitCode after an outage of $outageMs ms',
  async ({ outageMs, exitCode, text }) => {
    const fleet = await Fleet.with();
    await fleet.slowServer('web');
    const operator = fleet.process('operator');
    operator.isCutOff = () => true;
    const chain = chainOf(runtimeOf(operator.holdfast), 'limits');
    const waiting = awaitReaders(new TestTerminal(), chain, { version: 1 }, { wait: true });
    await fleet.advance(outageMs);
    operator.isCutOff = () => false;
    expect(formatStatus(await fleet.run(waiting))).toMatchObject({
      exitCode,
      text: expect.stringContaining(text),
    });
  },
);
