/** The checks of a deployed stack in virtual time. Each test plays the stack's part, well or badly. */
import { describe, expect, test } from 'vitest';
import { DETAIL_TYPES } from '../../../functions/events.ts';
import { config } from '../../../lib/config/index.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import { HoldfastError } from '../../../lib/core/util/errors.ts';
import { type Interceptor, VirtualTable } from '../../../lib/testing/index.ts';
import { SpoiledError } from '../../../tools/admin/verify/faults.ts';
import { timeCalls } from '../../../tools/verify-aws/app/latency.ts';
import { GUARDED, UNDER_ALARM, WATCHED } from '../../../tools/verify-aws/app/names.ts';
import {
  BUYERS,
  type CountedRush,
  REQUEST_TIMEOUT_MS,
  RUSHES,
  type RushName,
} from '../../../tools/verify-aws/app/rush.ts';
import { CheckedTable, forgets } from './checked-table.ts';
import { deploymentOf, findingOf } from './deployments.ts';

function setUp(defect?: Interceptor) {
  const table = new CheckedTable(defect);
  const { clock } = table;
  const deployment = deploymentOf({ clock });
  deployment.open = (options) => table.open(options);
  const run = async (title: string) => {
    const { kind, detail } = await clock.run(findingOf(title, deployment));
    return `${kind}: ${detail}`;
  };
  const onInvoke = <Event>(handler: (event: Event) => Promise<unknown>) => {
    deployment.invoke = (_, event) => handler(event as Event) as Promise<never>;
  };
  const cutOff = (fromMs: number, toMs: number) => {
    const { outages } = deployment;
    for (const atMs of [fromMs, toMs]) clock.startTimer(atMs, () => outages.noteFailure('table'));
    clock.startTimer(toMs + 1, () => outages.noteResponse('table'));
  };
  return { table, clock, deployment, run, onInvoke, cutOff, nowMs: () => clock.monotonicMs() };
}

test.each([
  [65_000, /^holds/],
  [300_000, /^broken: .* above 180.0 s/],
  [Infinity, /^broken: .* in vain for the event/],
])('Events, if any one type arrives after %d ms: %s', async (atMs, expected) => {
  for (const late of DETAIL_TYPES) {
    const { deployment, run, nowMs } = setUp();
    deployment.hasReceived = async (type, name) =>
      name === WATCHED.first || type !== late || nowMs() > atMs;
    expect(await run('Events')).toMatch(expected);
  }
});

test.each([
  [15_000, /^broken: the member was removed while it was alive/],
  [40_000, /^holds/],
  [400_000, /^broken: .* above 180.0 s/],
  [Infinity, /^broken: .* in vain for the event group.member-left/],
])('Sentinel, if the member is removed %d ms after its join: %s', async (atMs, expected) => {
  const { deployment, run, nowMs } = setUp();
  deployment.hasReceived = async (type) => type !== 'group.member-left' || nowMs() > atMs;
  expect(await run('Sentinel')).toMatch(expected);
});

test.each([
  ['on the alarm', /^holds/],
  ['by itself', /^broken: the rollout was aborted without an alarm/],
  ['never', /^broken: .* in vain for the alarm/],
])('Rollout guard, if the guard aborts %s: %s', async (when, expected) => {
  const { table, clock, deployment, run } = setUp();
  const abort = () => config(table.open(), GUARDED).rollout.abort();
  if (when === 'by itself') clock.startTimer(5_000, abort);
  deployment.setOffAlarm = async () => {
    if (when === 'on the alarm') await abort();
  };
  expect(await run('Rollout guard')).toMatch(expected);
});

test.each<[string[], RegExp]>([
  [['Shop/Holdfast'], /^holds/],
  [[], /^broken: .* in vain for the event own-origin/],
  [['Shop/Holdfast', 'OtherShop/Holdfast'], /^broken: .* another table's event/],
])('Origins, if the rule passes %j: %s', async (origins, expected) => {
  const { deployment, run } = setUp();
  const received = new Set<string>([WATCHED.first]);
  deployment.announceRelease = async (name, origin) => {
    if (origins.includes(origin)) received.add(name);
  };
  deployment.hasReceived = async (_, name) => received.has(name);
  expect(await run('Origins')).toMatch(expected);
});

test.each([
  [25_000, 'announced', /^holds/],
  [5_000, 'announced', /^broken: .* before it had reached 100%/],
  [25_000, 'finished', /^broken: .* has ended the rollout/],
  [Infinity, 'announced', /^broken: .* in vain for the event config.changed/],
])('Rollout event, if after %d ms the rollout is %s: %s', async (atMs, how, expected) => {
  const { table, clock, deployment, run, nowMs } = setUp();
  const finish = () => config(table.open(), WATCHED.rollout).rollout.finish();
  if (how === 'finished') clock.startTimer(atMs - 1_000, finish);
  deployment.hasReceived = async (_, name) => name === WATCHED.first || nowMs() > atMs;
  expect(await run('Rollout event')).toMatch(expected);
});

test.each([
  [Object.values(UNDER_ALARM), /^holds/],
  [[UNDER_ALARM.metric], /^broken: .* in vain for a composite alarm/],
  [[UNDER_ALARM.composite], /^broken: .* in vain for a metric alarm/],
])('Standing alarms, if the guard aborts %j: %s', async (names, expected) => {
  const { table, clock, deployment, run } = setUp();
  deployment.areAlarmsStanding = async () => true;
  for (const name of names)
    clock.startTimer(60_000, () => config(table.open(), name).rollout.abort());
  expect(await run('Standing alarms')).toMatch(expected);
});

const TIMED_OUT = new Error('Task timed out after 10.00 seconds');

test.each<[string, number, Error[], RegExp]>([
  ['the lock is free in time', 22_000, [TIMED_OUT], /^holds/],
  ['an invocation meets a fault', 22_000, [new SpoiledError('reset'), TIMED_OUT], /^holds/],
  ['the lock is free too early', 3_000, [TIMED_OUT], /^broken: .* while the function still ran/],
  ['the lock is free too late', 40_000, [TIMED_OUT], /^broken: a waiter had the lock 3\d/],
  [
    'the function throws',
    22_000,
    [new Error('a request timed out')],
    /^broken: .* did not time out/,
  ],
])('Timeout, if %s', async (_, heldMs, endings, expected) => {
  const { table, clock, run, onInvoke } = setUp();
  onInvoke(async ({ abandons }: { abandons: string }) => {
    void table
      .open()
      .lock(abandons)
      .using(() => sleep(clock, heldMs));
    await sleep(clock, 10_000);
    throw endings.shift();
  });
  expect(await run('Timeout')).toMatch(expected);
});

describe('in an outage', () => {
  test.each([
    [14_000, 15_000, /^skipped: the network was away for about 14 s.* while it was alive/],
    [14_000, 21_000, /^skipped: .* a dead member .* was announced/],
    [2_000, 40_000, /^holds/],
    [100, 15_000, /^broken/],
    [2_000, 15_000, /^broken: the member was removed while it was alive/],
    [14_000, 400_000, /^broken: .* above 180.0 s/],
  ])('of %d ms, Sentinel with a removal after %d ms: %s', async (outageMs, atMs, expected) => {
    const { deployment, run, cutOff, nowMs } = setUp();
    deployment.hasReceived = async (type) => type !== 'group.member-left' || nowMs() > atMs;
    cutOff(500, 500 + outageMs);
    expect(await run('Sentinel')).toMatch(expected);
  });

  test('an event fails that is later than the outage explains', async () => {
    const { deployment, run, cutOff, nowMs } = setUp();
    deployment.hasReceived = async (_, name) => name === WATCHED.first || nowMs() > 200_000;
    cutOff(1_000, 3_000);
    expect(await run('Events')).toMatch(/^broken: .* above 180.0 s/);
  });

  test('a late event shows nothing', async () => {
    const { deployment, run, cutOff, nowMs } = setUp();
    deployment.hasReceived = async (_, name) => name === WATCHED.first || nowMs() > 200_000;
    cutOff(140_000, 200_000);
    expect(await run('Events')).toMatch(/^skipped: .* above 180.0 s/);
  });

  test.each([
    [2_000, [3_000, 22_000], /^broken: .* while the function still ran/],
    [2_000, [50_000, 22_000], /^broken: a waiter had the lock/],
    [8_000, [3_000, 22_000], /^holds/],
    [8_000, [22_000, 3_000], /^broken: .* while the function still ran/],
  ])('of %d ms, Timeout with locks that last %j ms: %s', async (outageMs, heldMs, expected) => {
    const { table, clock, run, onInvoke, cutOff } = setUp();
    onInvoke(async ({ abandons }: { abandons: string }) => {
      const lock = table.open().lock(abandons);
      void lock.using(() => sleep(clock, heldMs.shift() ?? 0));
      await sleep(clock, 10_000);
      throw TIMED_OUT;
    });
    cutOff(1_000, 1_000 + outageMs);
    expect(await run('Timeout')).toMatch(expected);
  });

  test.each([
    [new HoldfastError('store-unavailable', 'no connection'), /^skipped/],
    [new HoldfastError('access-denied', 'no permission'), /^broken/],
    [new Error('the function has found a fault'), /^broken/],
  ])('a check that throws %s: %s', async (error, expected) => {
    const { clock, run, onInvoke, cutOff } = setUp();
    onInvoke(() => sleep(clock, 60_000).then(() => Promise.reject(error)));
    cutOff(1_000, 59_000);
    expect(await run('Locks in Lambda')).toMatch(expected);
  });

  test('that does not end, a check fails', async () => {
    const { clock, deployment, run, onInvoke } = setUp();
    onInvoke(async () => {
      for (let attempt = 0; attempt < 100; attempt += 1) {
        await sleep(clock, 1_000);
        deployment.outages.noteFailure('lambda');
      }
      throw new SpoiledError('reset');
    });
    expect(await run('Locks in Lambda')).toMatch(/^broken/);
  });
});

test.each([
  [25, /^holds/],
  [150, /^holds/],
  [600, /^broken: .* A median is above 1000 ms/],
])('Latency, with %d ms each way: %s', async (wayMs, expected) => {
  const { table, run, onInvoke, nowMs } = setUp();
  table.network.setLatency({ fromMs: wayMs, toMs: wayMs });
  onInvoke(() => timeCalls(table.place(), nowMs));
  expect(await run('Latency in Lambda')).toMatch(expected);
});

const SOUND: CountedRush = {
  commits: 300,
  givenUp: 0,
  perSecond: 50,
  readMs: 5,
  requests: 30,
  processors: 0.1,
};

function judgeRush(title: string, rush: Partial<CountedRush>, { isEmulated = false } = {}) {
  const deployment = deploymentOf({ isEmulated });
  deployment.invoke = async () => ({ ...SOUND, ...rush }) as never;
  return findingOf(title, deployment);
}

function rushOn(table: CheckedTable, name: RushName) {
  const options = { requestTimeoutMs: REQUEST_TIMEOUT_MS[name] };
  const instances = Array.from({ length: BUYERS }, () => table.open(options));
  return RUSHES[name]({
    instances,
    table: 'stock',
    id: 'item',
    nowMs: () => table.clock.monotonicMs(),
  });
}

describe.each(['Rush', 'Group commit', 'Reservation'])('%s', (title) => {
  test.each([
    [{ perSecond: 0.2 }, /below [\d.]+ a second/],
    [{ commits: 4, givenUp: 6 }, /More than 25% were given up/],
  ])('fails with %j', async (rush, detail) => {
    expect(await judgeRush(title, rush)).toEqual({
      kind: 'broken',
      detail: expect.stringMatching(detail),
    });
  });

  test('fails if the table loses a commit', async () => {
    const { table, run, onInvoke } = setUp(forgets(/^transactWrite/, 3));
    onInvoke(({ rush }: { rush: RushName }) => rushOn(table, rush));
    expect(await run(title)).toMatch(/^broken: .* the item has counted/);
  });

  test('is not shown on an emulator', async () => {
    expect((await judgeRush(title, {}, { isEmulated: true })).kind).toBe('skipped');
  });
});

test('Group commit fails if each transaction has a request of its own', async () => {
  expect((await judgeRush('Group commit', { requests: 300 })).kind).toBe('broken');
});

test('Group commit passes if the response to its first commit is lost', async () => {
  const table = new CheckedTable();
  table.network.onNextTransaction({ kind: 'lose-answer' });
  const rush = await table.clock.run(rushOn(table, 'grouped'));
  expect(await judgeRush('Group commit', rush)).toMatchObject({ kind: 'holds' });
});

test('Reservation is not shown if no reservation fits the rate', async () => {
  expect((await judgeRush('Reservation', { perSecond: 5_000 })).kind).toBe('skipped');
});

test("Reservation is not shown if the function's processor was the limit", async () => {
  expect(await judgeRush('Reservation', { processors: 0.28 })).toEqual({
    kind: 'skipped',
    detail: expect.stringContaining('processor was busy'),
  });
});

test.each([
  ['Rush', 'plain'],
  ['Group commit', 'grouped'],
  ['Reservation', 'blind'],
] as const)(
  '%s passes on a table that is four times slower than the model',
  async (title, name) => {
    const latency = { fromMs: 7, toMs: 11 };
    const table = new VirtualTable({ tables: { stock: ['id'] }, reservationMs: 48, latency });
    const instances = Array.from({ length: BUYERS }, (_, n) => table.process(`${n}`).holdfast);
    const nowMs = () => table.clock.monotonicMs();
    const rush = await table.clock.run(RUSHES[name]({ instances, table: 'stock', id: 'a', nowMs }));
    expect(await judgeRush(title, rush)).toMatchObject({ kind: 'holds' });
  },
);
