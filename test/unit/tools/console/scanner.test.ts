import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, it, onTestFinished } from 'vitest';
import type { RequestMessage } from '../../../../lib/core/table/dynamo/request.ts';
import { systemClock } from '../../../../lib/core/util/clock.ts';
import { Holdfast } from '../../../../lib/index.ts';
import { startLocalTable } from '../../../../lib/local/index.ts';
import { intervalFor, Scanner } from '../../../../tools/console/scanner.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';
import { serviceError } from '../../../support/system/wire-server.ts';
import { startLargeTable } from '../../../support/tables/large-table.ts';

it('shares one scan between all pages until its interval is over', async () => {
  allowWarning('HOLDFAST_STILL_RUNNING');
  await using local = await startLocalTable();
  let nowMs = 0;
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const settings = { clientConfig: local.clientConfig, clock, label: 'a', closeTimeoutMs: 0 };
  await using holdfast = new Holdfast({ table: 'coordination', ...settings });
  await holdfast.createTable();
  await holdfast.lock('album').tryAcquire();
  let scans = 0;
  const count = (message: unknown) => {
    if ((message as RequestMessage).operation === 'scan') scans += 1;
  };
  subscribe('holdfast:request', count);
  onTestFinished(() => void unsubscribe('holdfast:request', count));

  const scanner = new Scanner(holdfast);
  const [first, second] = await Promise.all([scanner.latest(false), scanner.latest(false)]);
  expect(second.overview).toBe(first.overview);
  expect(first).toMatchObject({ news: [], ageMs: 0, nextInMs: 2_000 });
  expect(first.cost).toBeGreaterThan(0);
  nowMs += 1_999;
  expect(await scanner.latest(false)).toMatchObject({ ageMs: 1_999, nextInMs: 1 });
  expect(scans).toBe(1);

  await holdfast.lock('deploy').tryAcquire();
  nowMs += 1;
  expect(await scanner.latest(false)).toMatchObject({
    news: [{ changes: [{ event: 'taken', name: 'deploy', to: 'a' }] }],
  });
  await scanner.latest(true);
  expect(scans).toBe(3);
});

it('searches for namespaces once a minute, unless the table was empty', async () => {
  await using local = await startLocalTable();
  let aheadMs = 0;
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + aheadMs };
  const settings = { table: 'coordination', clientConfig: local.clientConfig };
  await using holdfast = new Holdfast({ ...settings, clock });
  await holdfast.createTable();
  const scanner = new Scanner(holdfast);
  const find = async () => (await scanner.whereabouts()).namespaces;
  const use = async (namespace: string) => {
    await using other = new Holdfast({ ...settings, namespace });
    await other.lock('album').using(() => {});
  };
  expect(await find()).toEqual([]);
  await use('blog');
  expect(await find()).toEqual(['blog']);
  await use('shop');
  expect(await find()).toEqual(['blog']);
  aheadMs = 60_000;
  expect(await find()).toEqual(['blog', 'shop']);
});

it('spends at most ten cents an hour on a large table', () => {
  const cost = (30e6 / 4_096) * 0.125e-6;
  const intervalMs = intervalFor(cost, 1_500);
  expect((cost * 3_600_000) / intervalMs).toBeCloseTo(0.1);
  expect(intervalFor(cost / 100, 500)).toBe(5_000);
});

it.each([
  [2_000, 1],
  [12, 2],
])(
  'scans a table of %i MB %i times unasked, and as often for two clicks',
  async (megabytes, times) => {
    await using table = await startLargeTable({ megabytes });
    const scanner = new Scanner(table.holdfast);
    await scanner.latest(false);
    const pages = table.countPages();
    table.advance(86_400_000);
    expect(await scanner.latest(false)).toMatchObject({ isLong: times === 1 });
    expect(table.countPages()).toBe(times * pages);
    await Promise.all([scanner.latest(true), scanner.latest(true)]);
    expect(table.countPages()).toBe(2 * times * pages);
  },
);

it('repeats a long scan that has failed only when asked', async () => {
  const denial = serviceError('AccessDeniedException');
  const beforePage = async (number: number) => (number === 12 ? denial : undefined);
  await using table = await startLargeTable({ megabytes: 2_000, beforePage });
  const scanner = new Scanner(table.holdfast);
  await expect(scanner.latest(false)).rejects.toMatchObject({ code: 'access-denied' });
  await expect(scanner.latest(false)).rejects.toMatchObject({ code: 'access-denied' });
  expect((await scanner.latest(true)).overview.sessions).toHaveLength(12);
});

it.each([
  ['a small table', 0],
  ['a table of several pages', 3],
])('scans %s again soon after a stall', async (_, stalledPage) => {
  await using table = await startLargeTable({
    megabytes: 12,
    beforePage: async (number) => {
      if (number !== stalledPage) return undefined;
      table.advance(30_000);
      return number === 0 ? { status: 200, body: { Items: [] } } : undefined;
    },
  });
  const scanner = new Scanner(table.holdfast);
  expect(await scanner.latest(false)).toMatchObject({ isLong: false, nextInMs: 0 });
  const pages = table.countPages();
  await scanner.latest(false);
  expect(table.countPages()).toBeGreaterThan(pages);
});
