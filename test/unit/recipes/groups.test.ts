import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { type Group, group } from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { MemoryEngine, VirtualTable } from '../../../lib/testing/index.ts';
import { loadRecipe } from './load.ts';

type Recipe = (servers: Group, port?: number) => Promise<unknown>;

test('a warm function finds servers during an outage, and a cold one fails', async () => {
  const findServers = await loadRecipe<Recipe>('membership.md', 'findServers');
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
  const joinAsTask = await loadRecipe<Recipe>('membership.md', 'joinAsTask', {
    process: { env: { ECS_CONTAINER_METADATA_URI_V4: 'test/unit/recipes/fargate' } },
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
