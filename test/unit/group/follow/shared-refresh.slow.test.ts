import { expect, test } from 'vitest';
import { SHARED_REFRESH_MIN } from '../../../../lib/group/follow/shared-refresh.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { GroupStage } from '../../../support/features/groups.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';

const LONG = { leaseMs: 3_600_000 };

/** A group whose followers share the minute's query. Nobody sweeps after the first. */
async function mediumGroup(library: Library, ...labels: string[]) {
  const stage = new GroupStage(library);
  const host = stage.process('host');
  const ids = Array.from({ length: SHARED_REFRESH_MIN + 1 }, (_, index) => `m${index}`);
  await stage.run(Promise.all(ids.map((id) => stage.group(host).join({ id, ...LONG }))));
  const processes = labels.map((label) => stage.process(label));
  const groups = processes.map((each) => stage.group(each, { sweepMs: 3_600_000 }));
  for (const each of groups) {
    await stage.run(each.follow());
    await stage.advance(3_000);
  }
  const remove = (id: string) => {
    const row = stage.table.snapshot().find(({ sk }) => sk.startsWith(`member#${id}#`));
    return stage.table.write({ kind: 'delete', key: { pk: `${row?.pk}`, sk: `${row?.sk}` } });
  };
  const shows = (index: number, id: string) =>
    groups[index]?.current?.members.some((each) => each.id === id);
  return { stage, host, processes, groups, remove, shows };
}

test("followers of a medium group share the minute's query, and get the same members", async () => {
  const { stage, processes, groups } = await mediumGroup(await loadLibrary(), 'a', 'b', 'c');
  const before = groups[2]?.current?.members;
  const queries = () => processes.reduce((sum, each) => sum + each.count('query'), 0);
  const first = queries();
  await stage.advance(300_000);
  expect(queries() - first).toBeLessThanOrEqual(6);
  expect(groups.map(({ current }) => current?.members)).toStrictEqual([before, before, before]);
});

guarantee(
  "a shared query that is over a minute old doesn't keep a deleted member in the view",
  { without: 'group-refresh-of-any-age' },
  async (library) => {
    const { stage, processes, remove, shows } = await mediumGroup(library, 'a', 'b');
    const [a, b] = processes as [Process, Process];
    b.failing = { reason: 'unavailable', retryable: true, message: '503' };
    await stage.advance(65_000);
    a.die();
    await remove('m0');
    await stage.advance(65_000);
    b.failing = undefined;
    const { sent } = b;
    sent.length = 0;
    await stage.until(() => sent.length > 0);
    await stage.advance(200);
    return shows(1, 'm0') === false;
  },
);

guarantee(
  "a shared query from before a restore doesn't bring back a member that the table has lost",
  { without: 'group-refresh-of-any-revision' },
  async (library) => {
    const { stage, host, processes, remove, shows } = await mediumGroup(library, 'a', 'b');
    const [a, b] = processes as [Process, Process];
    const backup = stage.head();
    b.failing = { reason: 'unavailable', retryable: true, message: '503' };
    await stage.enters(host, LONG);
    await stage.advance(65_000);
    a.die();
    await stage.table.write({
      kind: 'put',
      item: { ...backup, pk: `${backup?.pk}`, sk: `${backup?.sk}` },
    });
    await remove('host');
    b.failing = undefined;
    await stage.advance(15_000);
    return shows(1, 'host') === false;
  },
);
