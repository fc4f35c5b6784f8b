import { describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { chainOf } from '../../../../../../lib/config/chain.ts';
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
