/** What a handler leaves behind, and how much of its time the library takes. */

import { expect, test } from 'vitest';
import type { Holdfast } from '../../../../lib/index.ts';
import { names } from '../../../../lib/naming/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';

type Acquire = (library: Library, holdfast: Holdfast) => Promise<{ release(): unknown }>;

const ACQUISITIONS: Record<string, Acquire> = {
  'a lock': (_, holdfast) => holdfast.lock('b').acquire(),
  'several locks': (library, holdfast) => library.locks(holdfast, ['a', 'b']).acquire(),
  'a sharded semaphore': (library, holdfast) =>
    library.semaphore(holdfast, 'pool', { permits: 2, shards: 2 }).acquire(),
  'a leadership': (_, holdfast) => holdfast.election('chief').campaign('me'),
};

/** Takes everything that `acquire` could get, in another process. */
async function occupy(library: Library, holdfast: Holdfast) {
  const { 'several locks': _, ...single } = ACQUISITIONS;
  const all = [...Object.values(single), ACQUISITIONS['a sharded semaphore'] as Acquire];
  const holds: { release(): unknown }[] = [];
  for (const acquire of all) holds.push(await acquire(library, holdfast));
  return () => Promise.all(holds.map((hold) => hold.release()));
}

for (const [name, acquire] of Object.entries(ACQUISITIONS)) {
  guarantee(
    `on Managed Instances, a wait for ${name} ends with its handler`,
    { without: 'acquisition-outlives-its-handler' },
    async (library) => {
      const table = new library.VirtualTable();
      const release = await table.clock.run(occupy(library, table.process('other').holdfast));
      let ending = 'waits';
      const fn = table.function(
        'fn',
        ({ holdfast, sleep }) =>
          holdfast.handler(() => {
            const waiting = acquire(library, holdfast).catch(({ code }) => (ending = code));
            return Promise.race([waiting, sleep(300)]);
          }),
        { timeoutMs: 30_000, concurrency: 4 },
      );
      await table.clock.run(fn.invoke({}));
      await table.clock.advance(1_000);
      await table.clock.run(release());
      await table.clock.advance(2_000);
      return ending === 'closed';
    },
  );
}

// A search among shards proposes its lease anew for each shard that it tries.
const { 'a sharded semaphore': _, ...QUEUED } = ACQUISITIONS;

for (const [name, acquire] of Object.entries(QUEUED)) {
  guarantee(
    `without the wrapper, ${name} that took long to get ends soon after the deadline`,
    { without: 'lease-from-before-the-wait' },
    async (library) => {
      const table = new library.VirtualTable();
      const other = table.process('other').holdfast;
      const release = await table.clock.run(occupy(library, other));
      const fn = table.function(
        'fn',
        ({ holdfast, sleep }) =>
          async (_: unknown, context) => {
            holdfast.beginInvocation(context);
            await acquire(library, holdfast);
            await sleep(200_000);
          },
        { timeoutMs: 120_000 },
      );
      table.clock.startTimer(100_000, release);
      await table.clock.run(fn.invoke({}).catch(String));
      const deadlineMs = table.clock.monotonicMs();
      await table.clock.run(occupy(library, other));
      return table.clock.monotonicMs() - deadlineMs < 20_000;
    },
  );
}

guarantee(
  'the wrapper leaves middleware around it time to flush',
  { without: 'wrapper-waits-until-the-deadline' },
  async (library) => {
    const table = new library.VirtualTable();
    const fn = table.function(
      'fn',
      ({ holdfast, sleep }) => {
        const work = () => holdfast.lock('order').using(() => sleep(20_000));
        const wrapped = holdfast.handler(() => Promise.race([work(), sleep(1_000)]));
        return (event: unknown, context) => wrapped(event, context).then(() => sleep(300));
      },
      { timeoutMs: 6_000 },
    );
    return table.clock.run(
      fn.invoke({}).then(
        () => true,
        () => false,
      ),
    );
  },
);

test('a function that the wrapper waits for can still read and write', async () => {
  const library = await loadLibrary();
  const table = new library.VirtualTable();
  const owners: unknown[] = [];
  const fn = table.function(
    'fn',
    ({ holdfast, sleep }) => {
      const users = library.names(holdfast, 'users');
      const work = async () => {
        await sleep(3_000);
        await users.claim('ada', { owner: '7' });
        owners.push((await users.resolve('ada'))?.owner);
      };
      return holdfast.handler(() => Promise.race([holdfast.lock('it').using(work), sleep(100)]));
    },
    { timeoutMs: 30_000 },
  );
  await table.clock.run(fn.invoke({}));
  expect(owners).toEqual(['7']);
});

guarantee(
  'a batch that runs into the deadline leaves no lock held',
  { without: 'no-time-for-the-last-release' },
  async (library) => {
    for (const workMs of [20, 37, 54, 71]) {
      const table = new library.VirtualTable();
      const fn = table.function('fn', ({ holdfast, sleep }) =>
        holdfast.handler(async () => {
          for (let record = 0; record < 200; record += 1) {
            const using = holdfast.lock(`${record}`).using(() => sleep(workMs));
            if (await using.then(() => false, Boolean)) return `${record}`;
          }
          throw new Error('the batch was meant to outlast the deadline');
        }),
      );
      const failed = await table.clock.run(fn.invoke({}));
      const retry = table.process('retry').holdfast.lock(failed).tryAcquire();
      if (!(await table.clock.run(retry)).acquired) return false;
    }
    return true;
  },
);

test('calls that need no wait still work 200 ms before the deadline', async () => {
  const library = await loadLibrary();
  const calls: ((holdfast: Holdfast) => Promise<unknown>)[] = [
    (holdfast) => library.config(holdfast, 'limits').publish(1),
    (holdfast) => library.once(holdfast, 'order', () => 1),
    (holdfast) => holdfast.lock('it').tryAcquire(),
    (holdfast) => library.names(holdfast, 'users').claim('ada', { owner: '7' }),
  ];
  for (const call of calls) {
    const table = new library.VirtualTable();
    const init = { timeoutMs: 3_000 };
    const fn = table.function(
      'fn',
      ({ holdfast, sleep }) => holdfast.handler(() => sleep(2_800).then(() => call(holdfast))),
      init,
    );
    await expect(table.clock.run(fn.invoke({}))).resolves.toBeDefined();
  }
});

test('a write that begins as the wrapper returns fails with closed, and sends nothing', async () => {
  const stage = new Stage();
  const { holdfast, sent } = stage.process('fn', { mode: 'lambda' });
  const returned = Promise.withResolvers<void>();
  const left: Promise<unknown>[] = [];
  const claim = () => names(holdfast, 'users').claim('ada', { owner: '7' });
  const handler = holdfast.handler(() => void left.push(returned.promise.then(claim)));
  await handler(undefined, { getRemainingTimeInMillis: () => 3_000 });
  returned.resolve();
  await expect(stage.run(Promise.all(left))).rejects.toMatchObject({ code: 'closed' });
  expect(sent).toEqual([]);
});
