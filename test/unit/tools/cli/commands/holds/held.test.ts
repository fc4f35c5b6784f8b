import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { once } from '../../../../../../lib/api/once.ts';
import { config } from '../../../../../../lib/config/index.ts';
import type { Holdfast } from '../../../../../../lib/index.ts';
import { localHoldfast } from '../../../../../../lib/local/index.ts';
import { slots } from '../../../../../../lib/naming/index.ts';
import { end, show } from '../../../../../../tools/cli/commands/holds/held.ts';
import { history } from '../../../../../../tools/cli/commands/holds/history.ts';
import { list } from '../../../../../../tools/cli/commands/inspect/list.ts';
import { show as showAny } from '../../../../../../tools/cli/commands/inspect/show.ts';
import { contextOf, TestTerminal } from '../../../../../support/system/command-line.ts';
import { startLargeTable } from '../../../../../support/tables/large-table.ts';

let holdfast: Holdfast;

beforeAll(async () => {
  holdfast = await localHoldfast();
});
afterAll(() => holdfast.close());

test('ls lists holds, and show and end accept the names from that list', async () => {
  await using hold = await holdfast.lock('album\n7').acquire();
  const slot = await slots(holdfast, 'workers', { size: 4 }).acquire();
  const { text, data } = await list(contextOf(holdfast), undefined);
  expect(text).toMatch(/^KIND +HELD BY +FOR +WAITING +NAME\n/);
  expect(text).toMatch(/\nlock .*\/\d+ +0 s +- +"album\\n7"\n/);
  expect(text).toMatch(/\nslots\/slot#00000 .* workers$/);
  expect(data).toHaveLength(2);
  expect((await list(contextOf(holdfast), 'lock')).data).toHaveLength(1);

  const shown = await show(contextOf(holdfast), 'slots/slot#00000', 'workers');
  expect(shown).toMatchObject({ exitCode: 0, text: expect.stringContaining(`${slot.token}`) });

  const all = { kind: 'lock', name: 'album\n7', id: undefined };
  await expect(end(contextOf(holdfast), all)).rejects.toThrow('--yes');
  const other = await end(contextOf(holdfast), { ...all, id: 'other/1' }, { yes: true });
  expect(other).toMatchObject({ exitCode: 1, text: 'other/1 does not hold lock "album\\n7".' });
  expect(await end(contextOf(holdfast), all, { yes: true })).toMatchObject({
    data: [expect.stringMatching(/\//)],
  });
  expect(await hold.release()).toEqual({ outcome: 'lost' });
  expect(await show(contextOf(holdfast), 'lock', 'album\n7')).toMatchObject({ exitCode: 1 });
  await slot.release();
});

test('end says if the lock is free yet, and history says who lost it', async () => {
  await using hold = await holdfast.lock('stuck').acquire({ leaseMs: 600_000 });
  expect((await history(holdfast, 'lock', 'stuck', 20)).data).toEqual([]);
  const target = { kind: 'lock', name: 'stuck', id: undefined };
  const told = await end(contextOf(holdfast), target, { yes: true });
  expect(told.text).toMatch(/still held.* dead.* for (9|10) min more.\n.*stuck \S+ --immediate/);
  expect(told).toEqual({ text: told.text, data: [expect.any(String)] });
  expect((await list(contextOf(holdfast), 'locks')).text).toMatch(/\(ending\) .* stuck/);
  const { text: freed } = await end(
    contextOf(holdfast),
    { ...target, immediate: true },
    { yes: true },
  );
  expect(freed).toContain('acquire it now');
  expect(freed).not.toContain('--immediate');
  expect(await show(contextOf(holdfast), 'lock', 'stuck')).toMatchObject({ exitCode: 1 });
  const line = new RegExp(`ended by an operator .* ${hold.token} +lock +stuck`);
  expect((await history(holdfast, 'lock', 'stuck', 20)).text).toMatch(line);
  expect((await list(contextOf(holdfast), 'endings')).text).toMatch(line);
});

test('ls once counts the keys that it does not list', async () => {
  expect((await list(contextOf(holdfast), 'once')).text).toMatch(
    /^No once is held.\nThis is namespace/,
  );
  for (const key of ['pay/1', 'pay/2']) await once(holdfast, key, async () => 'paid');
  const records =
    '2 keys have a stored record of a run that has ended. To see one: holdfast show once <key>';
  const hint = 'To list the keys that have died or failed: holdfast ls once --unfinished';
  await vi.waitFor(async () =>
    expect(await list(contextOf(holdfast), 'once')).toEqual({
      data: [],
      text: `No once is running.\n${records}\n${hint}`,
    }),
  );
  await once(holdfast, 'pay/3', async () => {
    const { text } = await list(contextOf(holdfast), 'once');
    expect(text.split('\n').slice(1)).toEqual([
      expect.stringMatching(/^once .* pay\/3$/),
      records,
      hint,
    ]);
  });
});

test('kinds can be named in the plural, and an unknown kind is an error', async () => {
  await using _leadership = await holdfast.election('indexer').campaign('');
  expect((await list(contextOf(holdfast), 'elections')).data).toMatchObject([{ name: 'indexer' }]);
  expect(await show(contextOf(holdfast), 'elections', 'indexer')).toMatchObject({ exitCode: 0 });
  expect((await list(contextOf(holdfast), 'semaphores')).text).toBe(
    'No semaphore is held.\nThis is namespace default of table coordination. It has no other namespace.',
  );
  for (const kind of ['lokc', 'constructor', '']) {
    await expect(list(contextOf(holdfast), kind)).rejects.toThrow('unknown kind');
    await expect(show(contextOf(holdfast), kind, 'a')).rejects.toMatchObject({
      code: 'invalid-argument',
    });
  }
});

test('each kind that ls lists is taken by show, history and end, or gets its own command', async () => {
  const { message } = await list(contextOf(holdfast), 'typo').catch((error) => error);
  const kinds: string[] = message.split('choose from ')[1].split(', ');
  expect(kinds).toContain('schedule');
  for (const kind of kinds) {
    const calls = [
      showAny(contextOf(holdfast), [kind, 'unused'], {}),
      history(holdfast, kind, 'unused', 1),
      end(contextOf(holdfast), { kind, name: 'unused', id: undefined }, { yes: true }),
    ];
    const texts = await Promise.all(calls.map((call) => call.then(({ text }) => text, String)));
    expect(texts.join()).not.toContain('unknown kind');
  }
  await expect(showAny(contextOf(holdfast), ['documents', 'a'], {})).rejects.toThrow(
    'holdfast config get',
  );
  await expect(history(holdfast, 'config', 'a', 1)).rejects.toThrow('holdfast config history');
  await expect(showAny(contextOf(holdfast), ['group', 'a'], {})).rejects.toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining('`holdfast group <name>`'),
  });
});

test('a scan of several pages shows its progress on a terminal, and erases it', async () => {
  for (const name of 'abcde') await config(holdfast, name).publish('x'.repeat(300_000));
  const terminal = new TestTerminal({ isTTY: true });
  expect((await list(contextOf(holdfast, { terminal }), 'documents')).data).toHaveLength(5);
  expect(terminal.written.stderr.split('\r\u001b[K')).toEqual([
    '',
    expect.stringContaining('1 MB read'),
    '',
  ]);
});

test('a long scan names the look-up that needs none, once', async () => {
  await using table = await startLargeTable({ megabytes: 2_000 });
  const terminal = new TestTerminal({ isTTY: true });
  await list(contextOf(table.holdfast, { terminal }), 'schedules');
  expect(terminal.written.stderr.match(/no scan is needed: holdfast schedule show/g)).toHaveLength(
    1,
  );
});
