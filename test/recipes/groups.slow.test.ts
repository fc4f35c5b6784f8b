import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { type Group, type GroupMember, group } from '../../lib/group/index.ts';
import { Holdfast, isHoldfastError } from '../../lib/index.ts';
import { MemoryEngine, VirtualTable } from '../../lib/testing/index.ts';
import { findRecipe } from './load.ts';
import { promise } from './promise.ts';
import type { World } from './world.ts';

type Recipe = (servers: Group, port?: number) => Promise<unknown>;

test('a warm function finds servers during an outage, and a cold one fails', async () => {
  const findServers = findRecipe<Recipe>(['findServers'])();
  const table = new VirtualTable();
  const { clock } = table;
  await clock.run(group(table.process('server').holdfast, 'images').join({ address: 'a:1' }));
  const start = () => {
    const { holdfast, network } = table.process('function', { mode: 'lambda' });
    const images = group(holdfast, 'images');
    const handler = holdfast.handler(() => findServers(images));
    const context = { getRemainingTimeInMillis: () => 30_000 };
    return { network, invoke: () => clock.run(handler({}, context), 1_100) };
  };
  const [warm, cold] = [start(), start()];
  expect(await warm.invoke()).toMatchObject([{ address: 'a:1' }]);
  for (const { network } of [warm, cold]) network.isolate();
  for (const idleMs of [0, 600_000]) {
    await clock.advance(idleMs);
    expect(await warm.invoke()).toMatchObject([{ address: 'a:1' }]);
  }
  await expect(cold.invoke()).rejects.toMatchObject({ code: 'store-unavailable' });
});

test('a Fargate task announces its address in the VPC', async () => {
  // The recipe's `fetch` reads a file, so nothing is sent.
  const joinAsTask = findRecipe<Recipe>(['joinAsTask'])({
    process: { env: { ECS_CONTAINER_METADATA_URI_V4: 'test/recipes/fargate' } },
    fetch: async (path: string) =>
      new Response(await readFile(path.replace(/\/task$/, '-task.json'))),
  });
  await using holdfast = new Holdfast({ engine: new MemoryEngine() });
  const images = group(holdfast, 'images');
  await joinAsTask(images, 8080);
  expect((await images.view()).members).toMatchObject([
    { address: '10.0.3.17:8080', zone: 'eu-west-1b' },
  ]);
});

/** Starts servers that have joined the group. The address of each is its index. */
function startServers(world: World, count: number) {
  return world.callers(count, 0, async (index) => {
    const server = world.process(`server-${index}`);
    const images = group(server.holdfast, 'images');
    const membership = await world.retry(() => images.join({ address: `${index}` }));
    return { ...server, membership };
  });
}

promise<() => Promise<void>>(
  'a request tries up to three different members',
  {
    names: ['getThumbnailWithRetries'],
    controls: [
      {
        find: 'servers.withRetries(',
        replace: 'servers.using(',
        violation: 'live member not tried',
      },
    ],
  },
  async (world, recipe) => {
    const [, ...doomed] = await startServers(world, 3);
    const request = world.services<void, void>(({ holdfast, sleep }) => {
      const images = group(holdfast, 'images');
      const servers = images.balancer();
      const following = world.retry(() => images.follow());
      return async () => {
        await following;
        let wasAlwaysListed = true;
        const send = async ({ address }: GroupMember) => {
          // Late heartbeats can take even the live member off the list.
          wasAlwaysListed &&= images.current?.members.some((it) => it.address === '0') === true;
          await sleep(200);
          if (address !== '0') throw new Error('connection refused');
          return new Response(null);
        };
        await recipe({ servers, requestThumbnail: send })().catch((error: unknown) => {
          const isExcused = !wasAlwaysListed || isHoldfastError(error, 'no-member');
          world.check(isExcused, 'live member not tried');
        });
      };
    });
    for (const server of doomed) server.kill();
    await world.callers(12, 20_000, () => world.deliver(request));
  },
);

promise<() => Promise<void>>(
  'a server that shuts down loses no request while the table responds promptly',
  {
    names: ['shutDown'],
    faults: { duplicated: 0.5, 'stale-read': 0.3 },
    controls: [{ find: 'drain(10_000)', replace: 'drain(2_000)', violation: 'request lost' }],
  },
  async (world, recipe) => {
    const [, ...stopping] = await startServers(world, 3);
    const exited = new Set<string | undefined>();
    const request = world.services<void, void>(({ holdfast, sleep }) => {
      const images = group(holdfast, 'images');
      const servers = images.balancer();
      const following = world.retry(() => images.follow());
      return async () => {
        await following;
        await servers.using(async ({ address }) => {
          await sleep(2_000);
          world.check(!exited.has(address), 'request lost');
        });
      };
    });
    const deployment = world.callers(stopping.length, 10_000, async (index) => {
      await recipe(stopping[index])();
      exited.add(`${index + 1}`);
    });
    await Promise.all([deployment, world.callers(60, 30_000, () => world.deliver(request))]);
  },
);
