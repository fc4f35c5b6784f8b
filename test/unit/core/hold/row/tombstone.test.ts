/** A row that has both the tombstone of a grant that its caller never saw, and that caller's next one. */
import { expect, test } from 'vitest';
import type { Hold } from '../../../../../lib/index.ts';
import { endHold } from '../../../../../tools/admin/inspect.ts';
import { guarantee } from '../../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../../mutation/load.ts';
import { Stage } from '../../../../support/stage/stage.ts';

async function begin(library: Library) {
  const stage = new Stage(library);
  const [worker, operator] = await stage.processes('worker', 'operator');
  const poolOf = ({ holdfast }: typeof worker) => library.semaphore(holdfast, 'it', { permits: 3 });
  const pool = poolOf(operator);
  await stage.run(poolOf(worker).using(() => {}));
  worker.network.onNextWrite({ kind: 'lose-answer' });
  const acquiring = poolOf(worker).acquire();
  await stage.advance(300);
  const id = (await stage.run(pool.explain())).holders[0]?.id ?? '';
  await stage.run(pool.end(id));
  const hold = await stage.run(acquiring);
  expect((await stage.run(pool.explain())).holders.map((each) => each.id)).toEqual([id, id]);
  const free = async () => (await stage.run(pool.explain())).free;
  return { stage, worker, operator, pool, id, hold, free };
}

guarantee(
  'a name under a permit outlasts the tombstone of an earlier grant with its id',
  { without: { 'tombstone-hides-the-entry': 'refusesRival' } },
  async (library) => {
    const { stage, worker, operator, hold } = await begin(library);
    const hosts = library.names(operator.holdfast, 'hosts');
    const own = library.names(worker.holdfast, 'hosts');
    await stage.run(own.claim('db', { owner: 'worker', under: hold as Hold }));
    await stage.advance(60_000);
    expect(hold.signal.aborted).toBe(false);
    const found = await stage.run(hosts.resolve('db'));
    const rival = await stage.run(hosts.claim('db', { owner: 'rival' }).catch(({ code }) => code));
    return { isResolved: found?.owner === 'worker', refusesRival: rival === 'name-taken' };
  },
);

for (const ageMs of [0, 6_000]) {
  guarantee(
    `end() reaches a permit of ${ageMs} ms beside the tombstone of an earlier grant`,
    { without: { 'tombstone-hides-the-entry': 'holderIsTold' } },
    async (library) => {
      const { stage, pool, id, hold, free } = await begin(library);
      await stage.advance(ageMs);
      await stage.run(pool.end(id));
      await stage.advance(7_000);
      return { holderIsTold: hold.signal.aborted, isFreed: (await free()) === 3 };
    },
  );
}

guarantee(
  'an immediate end frees both the permit and the tombstone of an earlier grant',
  { without: 'end-leaves-the-earlier-tombstone' },
  async (library) => {
    const { stage, pool, id, free } = await begin(library);
    await stage.run(pool.end(id, { immediate: true }));
    return (await free()) === 3;
  },
);

test('a release frees both the permit and the tombstone of an earlier grant', async () => {
  const { stage, hold, free } = await begin(await loadLibrary());
  expect(await stage.run(hold.release())).toEqual({ outcome: 'released' });
  expect(await free()).toBe(3);
});

test('the tools report a permit as ending beside an earlier tombstone that has expired', async () => {
  const { stage, operator, id, hold } = await begin(await loadLibrary());
  await stage.advance(60_000);
  const ending = endHold(operator.holdfast, hold.grant.row.resource, id);
  expect(await stage.run(ending)).toBe('ending');
});
