import { describe, expect, test } from 'vitest';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { LARGE_GROUP, SNAPSHOT_AGE_MAX_MS } from '../../../../lib/group/follow/snapshot-cache.ts';
import { group } from '../../../../lib/group/index.ts';
import { claim, holdBack, leave } from '../../../../lib/group/rows.ts';
import { GroupStore } from '../../../../lib/group/store.ts';
import { type EngineCall, VirtualTable } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { GroupStage, LEASE_MS, SWEEP_MS, Told } from '../../../support/features/groups.ts';
import { collectGarbage } from '../../../support/garbage.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';
import { denyWrites } from '../../../support/tables/read-only.ts';

const readerOn = (stage: GroupStage, label: string) =>
  stage.process(label, { atTable: denyWrites });

/** Joins members that have sent a heartbeat. */
async function settle(stage: GroupStage, ...labels: string[]) {
  const processes = await stage.processes(...labels);
  for (const process of processes) await stage.enters(process);
  await stage.advance(LEASE_MS);
  return processes;
}

async function deleteMembers(stage: GroupStage): Promise<void> {
  for (const { pk, sk } of stage.table.snapshot()) {
    if (sk.startsWith('member#')) await stage.table.write({ kind: 'delete', key: { pk, sk } });
  }
}

/** Writes the first step of every member's departure, as a process does that dies after it. */
async function leaveUnannounced(stage: GroupStage, { holdfast }: Process): Promise<void> {
  const store = new GroupStore(runtimeOf(holdfast), 'it');
  for (const row of stage.memberRows()) {
    await stage.run(store.write(leave(store.addressOf(row), stage.clock.wallMs())));
  }
}

guarantee(
  'every kind of reader drops the dead, although no process has swept them',
  { without: { 'group-reader-waits-for-a-sweep': 'readsDropThem' } },
  async (library) => {
    const stage = new GroupStage(library);
    const [, ...dying] = await settle(stage, 'a', 'b', 'c', 'd');
    const [follower, warm] = [readerOn(stage, 'follower'), readerOn(stage, 'warm')];
    const told = stage.watches(follower);
    expect(await stage.sees(warm)).toHaveLength(4);
    for (const each of dying) each.die();
    await stage.advance(LEASE_MS + SWEEP_MS + 4_000);
    const views: string[] = [];
    for (const each of [warm, readerOn(stage, 'cold'), stage.process('writer')]) {
      views.push(`${await stage.sees(each)}`);
    }
    return {
      readsDropThem: views.every((view) => view === 'a'),
      followerIsTold: `${told.words.toSorted()}` === 'expired b,expired c,expired d,snapshot',
    };
  },
);

guarantee(
  'a reader keeps its members while they rejoin after an outage',
  { without: 'group-emptied-by-an-outage' },
  async (library) => {
    const stage = new GroupStage(library);
    const members = await settle(stage, 'a', 'b');
    const reader = readerOn(stage, 'reader');
    const told = stage.watches(reader);
    await stage.advance(SWEEP_MS);
    for (const each of [reader, ...members]) each.network.isolate();
    await stage.advance(3 * LEASE_MS);
    reader.network.heal();
    await stage.sees(reader);
    for (const each of members) each.network.heal();
    await stage.advance(LEASE_MS);
    return told.events.every(({ view }) => view.members.length === 2);
  },
);

guarantee(
  'a repeated join never shows a member that has left, whenever it arrives',
  { without: ['group-left-row-deleted', 'group-lapsed-join-shown'] },
  async (library) => {
    for (const [staysMs, afterMs] of [
      [0, 2_000],
      [0, 20_700],
      [6_500, 7_000],
      [15_000, 16_700],
    ] as const) {
      const stage = new GroupStage(library);
      const [a, b, watcher] = await stage.processes('a', 'b', 'w');
      stage.watches(watcher);
      a.network.onNextWrite({ kind: 'duplicate', afterMs });
      const membership = await stage.enters(a);
      await stage.advance(staysMs);
      await stage.run(membership.leave());
      await stage.advance(afterMs - staysMs);
      await stage.enters(b);
      if (`${await stage.sees(watcher)}` !== 'b') return false;
    }
    return true;
  },
);

guarantee(
  'a sweep announces a member whose row was deleted',
  { without: 'group-deleted-row-untold' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a] = await settle(stage, 'a');
    const told = stage.watches(stage.process('w'));
    await stage.advance(SWEEP_MS);
    a?.die();
    await deleteMembers(stage);
    await stage.advance(2 * SWEEP_MS);
    return told.words.includes('left a');
  },
);

guarantee(
  'a follower drops a deleted member that the sweeper never knew',
  { without: 'group-cached-forever' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a] = await settle(stage, 'a');
    const told = stage.watches(readerOn(stage, 'reader'));
    await stage.advance(500);
    a?.die();
    await deleteMembers(stage);
    stage.watches(stage.process('sweeper'));
    await stage.advance(62_000);
    return told.words.includes('left a');
  },
);

guarantee(
  'a thawed function knows that its view is stale, and reads a fresh one',
  { without: 'age-by-the-monotonic-clock' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a] = await settle(stage, 'a');
    const sandbox = stage.process('function', { mode: 'lambda' });
    const { asOf } = await stage.run(stage.group(sandbox).view());
    sandbox.clock.suspend();
    a?.die();
    await stage.advance(3_600_000);
    sandbox.clock.resume();
    sandbox.holdfast.beginInvocation({ getRemainingTimeInMillis: () => 3_000 });
    const cached = stage.group(sandbox).current;
    expect(cached?.asOf).toBe(asOf);
    expect(await stage.run(stage.group(sandbox).view())).toMatchObject({
      members: [],
      stale: false,
    });
    return cached?.stale === true;
  },
);

test('a member in a wrapped handler outlives its first lease, and leaves at the end', async () => {
  const table = new VirtualTable();
  const workers = group(table.process('observer').holdfast, 'workers');
  const fn = table.function(
    'fn',
    ({ holdfast, sleep }) =>
      holdfast.handler(async () => {
        await group(holdfast, 'workers').join();
        await sleep(50_000);
      }),
    { timeoutMs: 60_000 },
  );
  const invocation = fn.invoke({});
  await table.clock.advance(45_000);
  expect((await table.clock.run(workers.view())).members).toHaveLength(1);
  await table.clock.run(invocation);
  expect((await table.clock.run(workers.view())).members).toEqual([]);
});

guarantee(
  'a process that was replaced stays hidden when the join of its successor lapses',
  { without: 'group-replaced-member-revealed' },
  async (library) => {
    const stage = new GroupStage(library);
    const first = stage.process('first');
    await stage.enters(first, { id: 'a', leaseMs: 600_000 });
    first.die();
    const second = stage.process('second');
    void stage
      .group(second)
      .join({ id: 'a', leaseMs: LEASE_MS })
      .catch(() => undefined);
    while (stage.memberRows().length < 2) await stage.advance(1);
    second.die();
    await stage.advance(3 * LEASE_MS);
    return (await stage.sees(readerOn(stage, 'reader'))).length === 0;
  },
);

guarantee(
  'a dead member that no process sweeps stays out of a view after an outage',
  { without: { 'group-expiry-forgotten': 'neverReturns' } },
  async (library) => {
    allowWarning('HOLDFAST_KEEPS_FAILING');
    const stage = new GroupStage(library);
    const [dead] = await settle(stage, 'dead');
    const reader = readerOn(stage, 'reader');
    const told = new Told(library.group(reader.holdfast, 'it').watch());
    await stage.advance(2_000);
    dead?.die();
    await stage.advance(120_000);
    reader.network.isolate();
    await stage.advance(150_000);
    reader.network.heal();
    await stage.advance(120_000);
    return {
      neverReturns: told.words.join() === 'snapshot,expired dead',
      isOutOfView: (await stage.sees(reader)).length === 0,
    };
  },
);

guarantee(
  'a read announces what a member or an operator has left unannounced',
  { without: ['group-read-overlooks-departure', 'group-read-overlooks-deletion'] },
  async (library) => {
    for (const remove of [deleteMembers, leaveUnannounced]) {
      const stage = new GroupStage(library);
      const [a, reader] = await stage.processes('a', 'reader');
      await stage.enters(a, { leaseMs: 100 * LEASE_MS });
      await stage.sees(reader);
      const revision = stage.head()?.revision;
      await remove(stage, a);
      // The reader's members are then so old that it queries before it sweeps.
      await stage.advance(SNAPSHOT_AGE_MAX_MS + 2_000);
      await stage.sees(reader);
      if (stage.head()?.revision === revision) return false;
    }
    return true;
  },
);

guarantee(
  'a read that found nothing to sweep looks again after an interval',
  { without: 'group-tidy-for-good' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, reader] = await stage.processes('a', 'reader');
    await stage.enters(a, { leaseMs: 10 * LEASE_MS });
    await stage.sees(reader);
    await leaveUnannounced(stage, a);
    await stage.advance(SWEEP_MS + 1_000);
    return (await stage.sees(reader)).length === 0;
  },
);

guarantee(
  'reads give the members of a second outage as much time as those of the first',
  { without: 'group-held-back-for-good' },
  async (library) => {
    const stage = new GroupStage(library);
    const ids = ['a', 'b', 'c', 'd'];
    const members = await settle(stage, ...ids);
    // A sweep has held back, and then late heartbeats have renewed every lease.
    const store = new GroupStore(runtimeOf(stage.process('sweeper').holdfast), 'it');
    await stage.run(store.write(claim(store.head, 0, 'sweeper', 0)));
    await stage.run(store.write(holdBack(store.head, 1)));
    expect(await stage.sees(stage.process('before'))).toEqual(ids);
    for (const each of members) each.network.isolate();
    await stage.advance(2 * LEASE_MS);
    await stage.sees(stage.process('during'));
    return stage.members().length === ids.length - 1;
  },
);

guarantee(
  'a slow claim does not make a sweep take living members for the victims of an outage',
  { without: 'group-query-judged-late' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a] = await settle(stage, 'a', 'b', 'c');
    a?.die();
    await stage.advance(2 * LEASE_MS);
    let isFirstWrite = true;
    const reader = stage.process('reader', {
      requestTimeoutMs: 3 * LEASE_MS,
      async atTable({ operation }, next) {
        if (operation !== 'write' || !isFirstWrite) return next();
        isFirstWrite = false;
        await sleep(stage.clock, 2 * LEASE_MS);
        return next();
      },
    });
    await stage.sees(reader);
    await stage.advance(2 * LEASE_MS);
    expect(stage.head()?.sweeps).toBe(1);
    return stage.head()?.heldBack === undefined;
  },
);

async function groupOf(...ids: string[]) {
  const stage = new GroupStage();
  const servers = await stage.processes(...ids);
  const memberships = [];
  for (const server of servers) memberships.push(await stage.enters(server));
  return { stage, servers, memberships, cold: stage.process('function', { mode: 'lambda' }) };
}

/** Reads the group in one invocation, and counts the round trips until its end. */
async function invoke(stage: GroupStage, process: Process) {
  stage.ledger.clear();
  const startMs = stage.clock.monotonicMs();
  const handler = process.holdfast.handler(() => stage.group(process).view());
  const { members } = await stage.run(handler({}, { getRemainingTimeInMillis: () => 3_000 }));
  const roundTrips = (stage.clock.monotonicMs() - startMs) / (2 * stage.travelMs);
  await stage.advance(100);
  const { requests, writeUnits } = stage.ledger.bill(process.label);
  return { ids: members.map(({ id }) => id), roundTrips, requests, writeUnits };
}

describe('view() in a function, when no process sweeps', () => {
  test('takes two round trips and no write, and one in the next invocation', async () => {
    const { stage, cold } = await groupOf('a', 'b');
    const read = { ids: ['a', 'b'], writeUnits: 0 };
    expect(await invoke(stage, cold)).toEqual({ ...read, roundTrips: 2, requests: 2 });
    expect(await invoke(stage, cold)).toEqual({ ...read, roundTrips: 1, requests: 1 });
  });

  test('shares one query with its sweep, if the group may be large', async () => {
    const { stage, cold, memberships } = await groupOf('a');
    for (let change = 0; change < LARGE_GROUP; change += 1) {
      await stage.run(Promise.all(memberships.map((each) => each.update({ weight: 2 + change }))));
    }
    const expected = { ids: ['a'], roundTrips: 3, requests: 3, writeUnits: 1 };
    expect(await invoke(stage, cold)).toEqual(expected);
  });

  test('removes a dead member from the table before it returns', async () => {
    const { stage, servers, cold } = await groupOf('a', 'b');
    servers[1]?.die();
    await stage.advance(2 * LEASE_MS);
    const expected = { ids: ['a'], roundTrips: 7, requests: 7, writeUnits: 4 };
    expect(await invoke(stage, cold)).toEqual(expected);
    expect(stage.members()).toEqual(['a']);
  });

  test('leaves out a dead member in time, although the writes of its sweep are throttled', async () => {
    const { stage, servers, cold } = await groupOf('a', 'b');
    servers[1]?.die();
    await stage.advance(2 * LEASE_MS);
    const isWrite = ({ operation }: EngineCall) => operation === 'write';
    cold.network.onEvery({ kind: 'reject', reason: 'throttled' }, isWrite);
    const { members } = await stage.run(stage.group(cold).view(), 6_000);
    expect(members).toMatchObject([{ id: 'a' }]);
    expect(stage.members()).toEqual(['a', 'b']);
  });

  test('deletes the row of a member that has left', async () => {
    const { stage, cold, memberships } = await groupOf('a');
    await stage.run(Promise.all(memberships.map((each) => each.leave())));
    await stage.advance(LEASE_MS + 10_000);
    expect(stage.memberRows()).toHaveLength(1);
    await invoke(stage, cold);
    expect(stage.memberRows()).toEqual([]);
  });
});

// On Node 26.8, `AbortSignal.any` loses an abort if its source is collected before anybody looks.
test('a sweeper that is stopped during its turn stays stopped after a garbage collection', async () => {
  const stage = new GroupStage();
  const [member, follower] = await stage.processes('member', 'follower');
  await stage.enters(member);
  await stage.advance(60_000);
  const group = stage.group(follower);
  const followTwice = async (): Promise<void> => {
    (await group.follow()).stop();
    const again = await group.follow();
    stage.clock.startTimer(1_000, () => again.stop());
  };
  await stage.run(followTwice());
  await collectGarbage();
  await stage.advance(10_000);
  const before = follower.sent.length;
  await stage.advance(60_000);
  expect(follower.sent.slice(before)).toEqual([]);
});
