import type { DurableContext } from '@aws/durable-execution-sdk-js';
import { expect, test } from 'vitest';
import type { SharedDurableHold } from '../../../lib/integrations/durable/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { HOUR } from './blocks.ts';
import { clock, type Execution, execute, useRunner } from './rig.ts';

useRunner();

const LAYOUT = { permits: 40, shards: 20 };

function open(library: Library) {
  const engine = new library.MemoryEngine({ clock });
  const observer = new library.Holdfast({ engine, clock, label: 'observer', mode: 'service' });
  const scans = library.semaphore(observer, 'scans', LAYOUT);
  const countFree = async () => (await scans.explain()).free;
  const body = async (hold: SharedDurableHold, context: DurableContext) => {
    expect(hold.guard().ConditionCheck.Key.sk).toMatch(/^shard#/);
    await context.wait({ seconds: 1 });
    return context.step(countFree);
  };
  const work: Execution['work'] = (holdfast, context) =>
    library
      .usingDurably(context, library.semaphore(holdfast, 'scans', LAYOUT), body, {
        ...HOUR,
        permits: 2,
        timeoutMs: 0,
      })
      .catch((error) => error.code);
  /** Returns the free permits inside the block and after it. */
  const run = async (crashesAt: Execution['crashesAt'] = () => false) => {
    const { result, error } = await execute({ library, engine, work, crashesAt });
    return [result ?? error, await countFree()];
  };
  return { scans, run };
}

guarantee(
  'a block holds one shard and frees it, with a crash before and after every request',
  { without: 'durable-shard-forgotten' },
  async (library) => {
    const points: string[] = [];
    expect(await open(library).run((point) => points.push(point) < 0)).toEqual([38, 40]);
    for (const crashAt of points.keys()) {
      let passed = 0;
      const free = await open(library).run(() => passed++ === crashAt);
      if (free.join() !== '38,40') return false;
    }
    return true;
  },
);

test('a block finds the only free shard, and times out if there is none', async () => {
  const library = await loadLibrary();
  const { scans, run } = open(library);
  const reserve = async () =>
    library.exportHold(await scans.acquire({ permits: 2, timeoutMs: 0 }), { leaseMs: 86_400_000 });
  for (let shard = 1; shard < LAYOUT.shards; shard += 1) await reserve();
  expect(await run()).toEqual([0, 2]);
  await reserve();
  expect(await run()).toEqual(['acquire-timeout', 0]);
});
