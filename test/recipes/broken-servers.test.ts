/** The examples of groups, beside a server that is alive but broken. */
import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { aborted } from '../../lib/core/util/abort.ts';
import { type Group, group } from '../../lib/group/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { Call } from '../support/stage/call.ts';
import { findRecipe } from './load.ts';
import { promise } from './promise.ts';

for (const path of [
  'lib/group/balancer/balancer.ts',
  'lib/group/group.ts',
  'lib/group/index.ts',
  'docs/features/membership.md',
]) {
  promise<Promise<{ getThumbnail?: () => Promise<unknown> }>>(
    `${path}: a request to a silent server fails, and any response is returned`,
    {
      block: { path, has: 'servers.using(' },
      faults: {},
      controls: [
        {
          find: 'AbortSignal.timeout(',
          replace: 'AbortSignal.timeout(9 * ',
          violation: 'wrong for silence',
        },
      ],
    },
    async (world, block) => {
      const { holdfast, clock } = world.process('client');
      const images = group(holdfast, 'images');
      await images.join();
      await images.follow();
      const timeout = (delayMs: number): AbortSignal => {
        const controller = new AbortController();
        clock.startTimer(delayMs, () => controller.abort());
        return controller.signal;
      };
      for (const status of [500, 404, 'silence'] as const) {
        const fetch = async (_: string, { signal = new AbortController().signal }) => {
          if (status !== 'silence') return new Response(null, { status });
          await aborted(signal);
          throw signal.reason;
        };
        const globals = { fetch, AbortSignal: { timeout }, process: new EventEmitter() };
        const pasted = block({ holdfast, images, ...globals });
        const request = new Call(
          pasted.then(({ getThumbnail }) => getThumbnail?.()).then(() => true),
        );
        await world.sleep(6_000);
        world.check(
          request.isOver && (request.error === undefined) === (status !== 'silence'),
          `wrong for ${status}`,
        );
      }
    },
  );
}

promise<Promise<unknown>>(
  'a server whose disk is full goes out, and comes back',
  {
    block: { path: 'docs/features/membership.md', has: 'statfs' },
    faults: { duplicated: 0.3 },
    controls: [{ find: '> 1_000', replace: '>= 0', violation: 'not draining' }],
  },
  async (world, block) => {
    const disk = { bavail: 5_000 };
    const images = group(world.process('server').holdfast, 'images');
    await block({ images, fs: { statfs: async () => disk } });
    for (const state of ['draining', 'active']) {
      disk.bavail = state === 'active' ? 5_000 : 0;
      await world.sleep(10_000);
      world.check((await images.view()).members[0]?.state === state, `not ${state}`);
    }
  },
);

promise<Promise<unknown>>(
  'the check of a disk that hangs blocks only one thread, and passes again afterward',
  {
    block: { path: 'docs/features/membership.md', has: 'statfs' },
    faults: {},
    controls: [
      {
        find: '() => (pending ??= hasRoom().finally(() => (pending = undefined)))',
        replace: "async () => (await fs.statfs('.')).bavail > 1_000",
        violation: 'several threads blocked',
      },
      { find: '.finally(', replace: '.catch(', violation: 'not draining' },
    ],
  },
  async (world, block) => {
    const disk: { hang?: Promise<void>; blocked: number } = { blocked: 0 };
    const statfs = async () => {
      disk.blocked += 1;
      await disk.hang;
      disk.blocked -= 1;
      return { bavail: 5_000 };
    };
    const images = group(world.process('server').holdfast, 'images');
    await block({ images, fs: { statfs } });
    disk.hang = world.sleep(30_000);
    for (const state of ['draining', 'active']) {
      await world.sleep(25_000);
      world.check(disk.blocked <= 1, 'several threads blocked');
      world.check((await images.view()).members[0]?.state === state, `not ${state}`);
    }
  },
);

test('throttled writes delay the invocation of findServers by closeTimeoutMs', async () => {
  const findServers = findRecipe<(servers: Group) => Promise<unknown>>(['findServers'])();
  const table = new VirtualTable();
  const server = table.process('server');
  await table.clock.run(group(server.holdfast, 'images').join({ id: 'a' }));
  await table.clock.advance(6_000);
  server.clock.pause();
  await table.clock.advance(30_000);
  const { holdfast, network } = table.process('function', { mode: 'lambda' });
  network.onEvery(
    { kind: 'reject', reason: 'throttled' },
    ({ operation }) => !/get|query/i.test(operation),
  );
  let found: unknown;
  const handler = holdfast.handler(
    async () => (found = await findServers(group(holdfast, 'images'))),
  );
  const invocation = new Call(handler({}, { getRemainingTimeInMillis: () => 30_000 }));
  await table.clock.advance(1_000);
  expect(found).toMatchObject([{ id: 'a' }]);
  await table.clock.advance(9_000);
  expect(invocation.isOver).toBe(false);
  await table.clock.advance(1_000);
  expect(invocation.result).toBe(found);
});
