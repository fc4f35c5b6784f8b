/** With slow functions and other writers, group commit must commit whatever a loop commits. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sleep } from '../../lib/core/util/clock.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import type { Transaction } from '../../lib/transaction/index.ts';
import { expectFound, guarantee } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import { endingOf } from '../support/features/transactions.ts';
import { checkProperty } from '../support/runner/check-property.ts';
import { propertySeed } from '../support/runner/seed.ts';

const tables = { stock: ['id'] };
/** A group tries larger commits first, which may take it this many times as long as the loop. */
const SLOWDOWN_MAX = 4;
/** A timeout that outlasts a long series of unlucky conflicts. */
const AMPLE_MS = 600_000;

interface Sale {
  readonly item: number;
  /** What the function awaits between its read and its write. */
  readonly waitMs: number;
}

interface World {
  readonly sales: readonly Sale[];
  /** Each item has a writer with this interval. They take turns evenly. */
  readonly intervalMs: number;
  readonly seed: number;
}

/** Returns the number that each sale got, what is stored, and how long all that took. */
async function sellAll(library: Library, world: World, way: 'group' | 'loop', timeoutMs?: number) {
  const { sales, intervalMs, seed } = world;
  const table = new VirtualTable({ tables, seed, latency: { fromMs: 2, toMs: 3 } });
  const { clock, engine } = table;
  const { network, ...parts } = table.connect();
  const shop = library.transactions(new library.Holdfast({ engine: network, ...parts }), {
    tables,
  });
  const items = [...new Set(sales.map(({ item }) => `${item}`))];
  let writes = 0;
  const supply = () => {
    const key = { id: { S: `${items[writes++ % items.length]}` } };
    const change = { update: 'ADD supplied :one', values: { ':one': { N: '1' } } };
    engine.tables.write({ kind: 'update', table: 'stock', key, ...change });
    clock.startTimer(intervalMs / items.length, supply);
  };
  await clock.run(shop.transact((tx) => items.map((id) => tx.put('stock', { id, supplied: 0 }))));
  supply();
  const sell = async (tx: Transaction, { item, waitMs }: Sale) => {
    const key = { id: `${item}` };
    const { sold = 0 } = (await tx.get<{ sold?: number }>('stock', key)) ?? {};
    await sleep(clock, waitMs);
    tx.update('stock', key, { set: { sold: sold + 1 } });
    return sold + 1;
  };
  const key = ([index]: [number, Sale]) => `sale/${index}`;
  const ways = {
    async group() {
      const body = (tx: Transaction, [, sale]: [number, Sale]) => sell(tx, sale);
      const results = await shop.transactAllSettled(sales.entries(), body, { key, timeoutMs });
      return results.map((each) => (each.status === 'fulfilled' ? each.value.value : each.reason));
    },
    async loop() {
      const numbers: number[] = [];
      for (const [index, sale] of sales.entries()) {
        const { value } = await shop.transact((tx) => sell(tx, sale), {
          key: key([index, sale]),
          timeoutMs,
        });
        numbers.push(value);
      }
      return numbers;
    },
  };
  const numbers = await clock.run(endingOf(ways[way]()));
  const stored = items.map((id) => engine.tables.peek({ table: 'stock', key: { id: { S: id } } }));
  const supplied = stored.map((item) => Number(item?.supplied && Object.values(item.supplied)[0]));
  expect(supplied.reduce((sum, each) => sum + each)).toBe(writes);
  return { result: { numbers, sold: stored.map((item) => item?.sold) }, ms: clock.monotonicMs() };
}

/** Returns the results of the loop and of the group, which gets only so much longer. */
async function compare(library: Library, world: World, slackMs: number) {
  const loop = await sellAll(library, world, 'loop');
  expect(loop.result.numbers).toHaveLength(world.sales.length);
  const timeoutMs = Math.ceil(SLOWDOWN_MAX * loop.ms + slackMs);
  const group = await sellAll(library, world, 'group', timeoutMs);
  return { loop: loop.result, group: group.result };
}

const worlds = fc
  .record({
    sales: fc.array(fc.record({ item: fc.nat(2), waitMs: fc.constantFrom(0, 30, 300, 1_000) }), {
      minLength: 2,
      maxLength: 8,
    }),
    room: fc.constantFrom(1.3, 1.7, 3),
    seed: fc.nat(),
  })
  .map(({ sales, room, seed }): World => {
    // The slowest sale fits between two writes by itself.
    const longestMs = 15 + Math.max(...sales.map(({ waitMs }) => waitMs));
    return { sales, seed, intervalMs: room * longestMs };
  });

function property(library: Library) {
  return fc.property(worlds, async (world) => {
    const { loop, group } = await compare(library, world, 3 * world.intervalMs + 5_000);
    expect(group).toEqual(loop);
  });
}

const RUNS = { seed: 1, numRuns: 30, endOnFailure: true };

test('beside other writers, a group of slow functions commits what a loop commits', async () => {
  const library = await loadLibrary();
  const agrees = fc.property(worlds, async (world) => {
    const loop = await sellAll(library, world, 'loop', AMPLE_MS);
    const group = await sellAll(library, world, 'group', AMPLE_MS);
    expect(loop.result.numbers).toHaveLength(world.sales.length);
    expect(group.result).toEqual(loop.result);
  });
  await fc.assert(agrees, { ...RUNS, seed: propertySeed() });
});

// The seed is fixed because the bound is only typical: chance decides how often a commit conflicts,
// and in a few worlds of a hundred, the group takes about ten times as long as the loop.
test('beside other writers, a typical group is at most a few times slower than a loop', async () => {
  await fc.assert(property(await loadLibrary()), RUNS);
});

test('the loop beside other writers finds the bug batch-keeps-a-slow-function', async () => {
  const library = await loadLibrary('batch-keeps-a-slow-function');
  const { errorInstance } = await checkProperty(property(library), RUNS);
  expectFound('batch-keeps-a-slow-function', errorInstance, /AssertionError.*to deeply equal/);
});

test('quick functions stay in the commit of a slow one that fits between the writes of a rival', async () => {
  const library = await loadLibrary();
  const sales = Array.from({ length: 60 }, (_, at) => ({
    item: 0,
    waitMs: at % 5 === 2 ? 600 : 0,
  }));
  const world = { sales, intervalMs: 1_000, seed: 1 };
  const [loop, group] = [
    await sellAll(library, world, 'loop'),
    await sellAll(library, world, 'group'),
  ];
  expect(group.ms).toBeLessThan(1.3 * loop.ms);
});

guarantee(
  'quick functions on many busy items are committed',
  { without: 'batch-keeps-all-items' },
  async (library) => {
    const sales = Array.from({ length: 16 }, (_, item) => ({ item, waitMs: 0 }));
    const { group } = await compare(library, { sales, intervalMs: 50, seed: 1 }, 10_000);
    return group.sold.every((sold) => sold !== undefined);
  },
);
