import { expect, test } from 'vitest';
import { batchRead } from '../../../../lib/core/request/multi-item.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { SharedPoll } from '../../../../lib/core/watch/shared-poll.ts';
import { LARGE_GROUP } from '../../../../lib/group/follow/snapshot-cache.ts';
import { VirtualTable } from '../../../../lib/testing/virtual-table.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { GroupStage } from '../../../support/features/groups.ts';
import { denyWrites } from '../../../support/tables/read-only.ts';

const LONG = { leaseMs: 3_600_000 };

/** A group that two processes have read. The first sweeps, and the second fills the cache if the group is large. */
async function groupOf(size: number, library?: Library) {
  const stage = new GroupStage(library);
  const host = stage.process('host');
  const join = (id: string) => stage.group(host).join({ id, ...LONG });
  await stage.run(Promise.all(Array.from({ length: size }, (_, index) => join(`m${index}`))));
  await stage.sees(stage.process('sweeper'));
  const view = await stage.run(stage.group(host).view());
  const cacheRows = () => stage.engine.tables.itemsOf('memory').filter(({ etag }) => etag);
  return { stage, host, view, cacheRows };
}

test('a read-only process gets the same view from the cache, without a query', async () => {
  const { stage, view, cacheRows } = await groupOf(LARGE_GROUP);
  const reader = stage.process('reader', {
    atTable: (call, next) =>
      call.operation === 'query'
        ? Promise.reject(new Error('it has queried the group'))
        : denyWrites(call, next),
  });
  expect((await stage.run(stage.group(reader).view())).members).toStrictEqual(view.members);
  const attributes = cacheRows().map((row) => `${Object.keys(row).sort()}`);
  expect(attributes).toEqual(Array(3).fill('data,etag,pk,sk,ttl'));
});

test('a small group writes no cache row, however often it has changed', async () => {
  const { stage, host, cacheRows } = await groupOf(LARGE_GROUP - 2);
  const membership = await stage.enters(host);
  for (const weight of [2, 3, 4]) await stage.run(membership.update({ weight }));
  expect(await stage.sees(stage.process('cold'))).toHaveLength(LARGE_GROUP - 1);
  expect(cacheRows()).toEqual([]);
});

guarantee(
  'a cached snapshot is used only with a revision that the head has now',
  {
    without: {
      'group-snapshot-too-old': 'showsJoin',
      'group-snapshot-of-a-lost-future': 'dropsUndoneJoin',
    },
  },
  async (library) => {
    const { stage, host } = await groupOf(LARGE_GROUP, library);
    const backup = stage.head();
    const [pk, sk] = [`${backup?.pk}`, `${backup?.sk}`];
    const { incarnation } = await stage.enters(host, LONG);
    const showsJoin = (await stage.sees(stage.process('first'))).includes('host');
    await stage.table.write({ kind: 'put', item: { ...backup, pk, sk } });
    await stage.table.write({ kind: 'delete', key: { pk, sk: `member#host#${incarnation}` } });
    return {
      showsJoin,
      dropsUndoneJoin: !(await stage.sees(stage.process('second'))).includes('host'),
    };
  },
);

guarantee(
  "a cached snapshot does not undo what a reader's own query has shown",
  { without: 'group-snapshot-goes-back' },
  async (library) => {
    const { stage, host } = await groupOf(LARGE_GROUP - 1, library);
    const [reader, late] = await stage.processes('reader', 'late');
    // The reader has the head, but its query arrives only after a snapshot and another join.
    reader.network.onNextQuery({ kind: 'delay', byMs: 700 });
    const slow = stage.group(reader).view();
    await stage.advance(50);
    await stage.enters(host, LONG);
    await stage.sees(stage.process('another sweeper'));
    await stage.sees(host);
    void stage.group(late).join({ id: 'late', ...LONG });
    await stage.until(() => stage.members().includes('late'));
    late.die();
    expect((await stage.run(slow)).members).toHaveLength(LARGE_GROUP + 1);
    return (await stage.sees(reader)).includes('late');
  },
);

guarantee(
  'processes that share their polls still see each change within their interval',
  { without: 'shared-poll-undated' },
  async (library) => {
    const { stage, host, cacheRows } = await groupOf(LARGE_GROUP, library);
    const names = ['a', 'b', 'c', 'd'];
    const publish = (name: string) =>
      library.config(host.holdfast, name).publish({ at: stage.clock.wallMs() });
    await stage.run(Promise.all(names.map(publish)));
    const watched: { readonly version: number | undefined }[] = [];
    for (let number = 0; number < 8; number += 1) {
      const process = stage.process(`p${number}`);
      await stage.run(stage.group(process, { pollMs: 5_000, sweepMs: 60_000 }).follow());
      const documents = names.map((name) => library.config(process.holdfast, name));
      await stage.run(Promise.all(documents.map((each) => each.ready())));
      watched.push(...documents.slice(0, 1));
      await stage.advance(500);
    }
    for (let version = 2; version < 20; version += 1) {
      await stage.run(publish('a'));
      await stage.advance(5_050);
      if (watched.some((each) => each.version !== version)) return false;
    }
    expect(cacheRows()).toHaveLength(4);
    return true;
  },
);

guarantee(
  'a crowd that finds the cache empty shares its queries',
  { without: 'group-crowd-queries-on' },
  async (library) => {
    const table = new library.VirtualTable();
    const open = (label: string) => library.group(table.process(label).holdfast, 'it');
    const host = open('host');
    const meta = { text: 'x'.repeat(400) };
    await table.clock.run(
      Promise.all(Array.from({ length: 200 }, () => host.join({ meta, ...LONG }))),
    );
    table.capacity.throttles = true;
    table.capacity.reset();
    const views = Array.from({ length: 250 }, (_, index) => open(`p${index}`).view());
    const sizes = (await table.clock.run(Promise.all(views))).map(({ members }) => members.length);
    expect(new Set(sizes)).toEqual(new Set([200]));
    // A query costs over 30 units, and the key serves 3,000 before it throttles.
    return table.capacity.bill().readUnits < 250 * 20;
  },
);

test.each([
  { rows: 4, sharers: 2, partMax: 1.4 },
  { rows: 7, sharers: 2, partMax: 1.2 },
  { rows: 20, sharers: 10, partMax: 0.25 },
])('$sharers processes share polls of $rows rows only if that pays', async (each) => {
  const table = new VirtualTable();
  const runtime = runtimeOf(table.process('reader').holdfast);
  const { client } = runtime;
  const addresses = Array.from({ length: each.rows }, (_, index) =>
    client.addressOf({ kind: 'config', name: `${index}`, part: 'head' }),
  );
  const shared = new SharedPoll(runtime);
  const poll = () =>
    shared.isWorthTrying()
      ? shared.read(addresses, 3_000)
      : batchRead(client, addresses, { consistent: false });
  // One process sends the polls of all, so that it meets their average of hits and misses.
  const dollarsPerMonth = async () => {
    table.capacity.reset();
    for (let count = 0; count < 200; count += 1) {
      if (count % each.sharers === 0) await table.clock.advance(5_000);
      await table.clock.run(poll());
      await table.clock.advance(20);
    }
    return table.capacity.bill().dollarsPerMonth;
  };
  const alone = await dollarsPerMonth();
  shared.groups.add('it');
  expect((await dollarsPerMonth()) / alone).toBeLessThan(each.partMax);
});
