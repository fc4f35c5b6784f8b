import { describe, expect, test } from 'vitest';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import { rosterOf } from '../../../lib/group/follow/roster.ts';
import { guarantee } from '../../mutation/control.ts';
import { GroupStage, LEASE_MS, SWEEP_MS, Told } from '../../support/features/groups.ts';

describe('watching a group', () => {
  test('the date of a view never goes back, although the wall clock jumps', async () => {
    const stage = new GroupStage();
    const [follower] = await stage.processes('f');
    const group = stage.group(follower);
    await stage.run(group.follow());
    const dates: number[] = [];
    for (const stepMs of [0, 600_000, -600_000, 600_000]) {
      const reading = group.view();
      follower.clock.stepWall(stepMs);
      dates.push((await stage.run(reading)).asOf ?? 0);
      await stage.advance(3_000);
    }
    expect(dates).toEqual(dates.toSorted((one, other) => one - other));
    expect(dates.at(-1)).toBeGreaterThan(stage.clock.wallMs() - 7_000);
  });

  test('starts with a snapshot, even of an empty group, and ends with its signal', async () => {
    const stage = new GroupStage();
    const [watcher] = await stage.processes('w');
    const stop = new AbortController();
    const told = new Told(stage.group(watcher).watch({ signal: stop.signal }));
    await stage.advance(2_000);
    expect(told.words).toEqual(['snapshot']);
    expect(told.events[0]?.view).toMatchObject({ revision: 0, members: [], stale: false });
    stop.abort();
    await stage.advance(100);
    stage.ledger.clear();
    await stage.advance(60_000);
    expect(stage.ledger.bill().requests).toBe(0);
    expect(told.error).toBeUndefined();
  });

  test('resumes from a cursor if nothing has changed, and resets otherwise', async () => {
    const stage = new GroupStage();
    const [a, b, watcher] = await stage.processes('a', 'b', 'w');
    await stage.enters(a);
    const first = stage.watches(watcher);
    await stage.advance(1_500);
    const { cursor } = first.events.at(-1) ?? {};
    const same = stage.watches(watcher, cursor);
    await stage.advance(1_500);
    expect(same.words).toEqual([]);
    await stage.enters(b);
    await stage.advance(1_500);
    expect(same.words).toEqual(['joined b']);
    const late = stage.watches(watcher, cursor);
    await stage.advance(1_500);
    expect(late.events).toMatchObject([
      { type: 'reset', reason: 'cursor-outdated', view: { members: [{ id: 'a' }, { id: 'b' }] } },
    ]);
  });

  test('does not accept the cursor of another group', async () => {
    const stage = new GroupStage();
    const [watcher] = await stage.processes('w');
    const told = stage.watches(watcher, '1.0.default#other');
    await stage.advance(1_500);
    expect(told.error).toMatchObject({ code: 'invalid-argument', argument: 'cursor' });
  });

  test('resets if the group has an older revision than before', async () => {
    const stage = new GroupStage();
    const [a, watcher] = await stage.processes('a', 'w');
    const membership = await stage.enters(a);
    for (const weight of [2, 3, 4]) await stage.run(membership.update({ weight }));
    const told = stage.watches(watcher);
    await stage.advance(1_500);
    const head = stage.head();
    const restored = { ...head, pk: `${head?.pk}`, sk: `${head?.sk}`, revision: 1 };
    await stage.table.write({ kind: 'put', item: restored });
    await stage.advance(10_000);
    expect(told.events.slice(0, 2)).toMatchObject([
      { type: 'snapshot', view: { revision: 4 } },
      { type: 'reset', reason: 'table-restored' },
    ]);
  });

  test('has a frozen view that says if it is stale', async () => {
    const stage = new GroupStage();
    const [a, watcher] = await stage.processes('a', 'w');
    await stage.enters(a, { meta: { list: [1] } });
    const following = await stage.run(stage.group(watcher).follow());
    const view = stage.group(watcher).current;
    expect(Object.isFrozen(view)).toBe(true);
    expect(Object.isFrozen(view?.members)).toBe(true);
    expect(Object.isFrozen(view?.members[0]?.meta.list)).toBe(true);
    expect(view?.stale).toBe(false);
    expect(Math.abs((view?.asOf ?? 0) - stage.clock.wallMs())).toBeLessThan(2_000);
    watcher.network.isolate();
    await stage.advance(10_000);
    expect(stage.group(watcher).current).toMatchObject({ stale: true, members: [{ id: 'a' }] });
    await expect(stage.run(stage.group(watcher).view())).rejects.toMatchObject({
      code: 'store-unavailable',
    });
    watcher.network.heal();
    await stage.advance(10_000);
    expect(stage.group(watcher).current?.stale).toBe(false);
    following.stop();
  });

  test('reads the members of a restored table, even if the first read fails', async () => {
    const stage = new GroupStage();
    const [a, b, watcher] = await stage.processes('a', 'b', 'w');
    const told = stage.watches(watcher);
    for (const each of [a, b]) await stage.enters(each);
    await stage.advance(SWEEP_MS);
    await stage.goesBack();
    for (let query = 0; query < 40; query += 1) {
      watcher.network.onNextQuery({ kind: 'reject', reason: 'unavailable' });
    }
    await stage.advance(10 * LEASE_MS);
    const incarnations = stage.memberRows().map(({ incarnation }) => incarnation);
    const seen = told.events.at(-1)?.view.members.map(({ incarnation }) => incarnation);
    expect(seen).toHaveLength(2);
    expect(incarnations).toEqual(expect.arrayContaining(seen ?? []));
  });

  test('marks a view as stale if only the members cannot be read', async () => {
    const stage = new GroupStage();
    const [a, b, watcher] = await stage.processes('a', 'b', 'w');
    await stage.enters(a);
    const group = stage.group(watcher);
    await stage.run(group.follow());
    for (let query = 0; query < 300; query += 1) {
      watcher.network.onNextQuery({ kind: 'reject', reason: 'unavailable' });
    }
    await stage.enters(b);
    await stage.advance(10_000);
    expect(group.current).toMatchObject({ stale: true, members: [{ id: 'a' }] });
  });

  test('does not start with a view from hours ago', async () => {
    const stage = new GroupStage();
    const [a, watcher] = await stage.processes('a', 'w');
    await stage.enters(a);
    expect(await stage.sees(watcher)).toEqual(['a']);
    a.die();
    await stage.advance(3_600_000);
    const waiting = stage.run(stage.group(watcher).atLeast(1, { timeoutMs: 5_000 }));
    await expect(waiting).rejects.toMatchObject({ code: 'acquire-timeout', members: 0 });
  });

  test('fails at once if the table is missing', async () => {
    const stage = new GroupStage();
    const [watcher] = await stage.processes('w');
    watcher.failing = { reason: 'table-missing', retryable: false, message: 'no' };
    const waiting = stage.run(stage.group(watcher).atLeast(1, { timeoutMs: 60_000 }));
    await expect(waiting).rejects.toMatchObject({ code: 'table-missing' });
  });

  test('is evicted from memory after a thousand other unwatched groups', async () => {
    const [{ holdfast }] = await new GroupStage().processes('a');
    const roster = (name: string) => rosterOf(runtimeOf(holdfast), name);
    const first = roster('first');
    expect(roster('first')).toBe(first);
    for (let count = 0; count < 1_100; count += 1) roster(`other ${count}`);
    expect(roster('first')).not.toBe(first);
  });

  test('is not needed to remove dead members: a single view does it', async () => {
    const stage = new GroupStage();
    const [a, b] = await stage.processes('a', 'b');
    await stage.enters(a);
    a.die();
    await stage.advance(20_000);
    // Lets b learn the table's time.
    await stage.run(b.holdfast.lock('other').explain());
    expect(await stage.sees(b)).toEqual([]);
    expect(stage.members()).toEqual([]);
  });

  test('waits for enough active members, and reports their number on a timeout', async () => {
    const stage = new GroupStage();
    const [a, b, watcher] = await stage.processes('a', 'b', 'w');
    const waiting = stage.group(watcher).atLeast(2, { timeoutMs: 60_000 });
    const first = await stage.enters(a);
    void first.drain(10_000);
    await stage.enters(b);
    const late = stage.group(watcher).atLeast(2, { timeoutMs: 3_000 });
    await expect(stage.run(late)).rejects.toMatchObject({
      ...{ code: 'acquire-timeout', members: 1 },
      message: "group 'it': only 1 of 2 members after 3000 ms",
    });
    await stage.enters(a, { id: 'c' });
    expect((await stage.run(waiting)).members.map(({ id }) => id)).toContain('c');
    const abort = new AbortController();
    const given = stage.group(watcher).atLeast(9, { signal: abort.signal });
    abort.abort(new Error('enough'));
    await expect(stage.run(given)).rejects.toThrow('enough');
  });

  test('ends when the instance closes', async () => {
    const stage = new GroupStage();
    const [watcher] = await stage.processes('w');
    const told = stage.watches(watcher);
    const waiting = stage.group(watcher).atLeast(1);
    const outcome = expect(waiting).rejects.toMatchObject({ code: 'closed' });
    await stage.advance(SWEEP_MS);
    await stage.run(watcher.holdfast.close());
    await outcome;
    expect(told.error).toBeUndefined();
  });
});

guarantee(
  'a watch reports a clean departure as left, although a sweeper ends its session afterwards',
  { without: 'ended-absence-is-a-death' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, sweeper, watcher] = await stage.processes('a', 's', 'w');
    const membership = await stage.enters(a, { leaseMs: 3_000 });
    // The sweeper remembers the lease for a long time, and the watcher polls only after its end.
    await stage.advance(15_000);
    await stage.run(stage.group(sweeper, { sweepMs: 30_000, pollMs: 10_000 }).follow());
    const told = new Told(stage.group(watcher, { sweepMs: 30_000, pollMs: 10_000 }).watch());
    await stage.advance(500);
    await stage.run(membership.leave());
    await stage.until(() => stage.memberRows().some(({ beats }) => beats === 0));
    expect(told.words).toEqual(['snapshot']);
    await stage.until(() => told.words.length > 1);
    return told.words[1] === 'left a';
  },
);

test('a watch reports a member as left that rejoins before anybody has removed it', async () => {
  const stage = new GroupStage();
  const [a, watcher] = await stage.processes('a', 'w');
  await stage.enters(a);
  const told = stage.watches(watcher);
  await stage.advance(3_000);
  for (const { network } of [a, watcher]) network.isolate();
  await stage.advance(2 * LEASE_MS);
  a.network.heal();
  await stage.advance(LEASE_MS);
  watcher.network.heal();
  await stage.advance(15_000);
  expect(told.words).toEqual(['snapshot', 'left a', 'joined a']);
});
