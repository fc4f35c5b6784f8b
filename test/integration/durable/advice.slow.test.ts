/** Programs that do what the error for a suspension under a plain hold advises. */
import type { DurableContext } from '@aws/durable-execution-sdk-js';
import { expect, test } from 'vitest';
import type { Holdfast } from '../../../lib/index.ts';
import { loadLibrary } from '../../mutation/load.ts';
import { HOUR } from './blocks.ts';
import { clock, type Execution, execute, useRunner } from './rig.ts';

useRunner();

const library = await loadLibrary();
const { usingDurably } = library;
const tables = { stock: ['sku'] } as const;

/** Returns a function that runs executions on one table, and an instance that looks at it. */
function open() {
  const engine = new library.MemoryEngine({ clock, tables: { memory: ['pk', 'sk'], ...tables } });
  const deliver = (work: Execution['work'], more: Partial<Execution> = {}) =>
    execute({ library, engine, work, ...more });
  return { deliver, other: new library.Holdfast({ engine, clock }) };
}

type Charge = (
  holdfast: Holdfast,
  context: DurableContext,
  pay: () => Promise<number>,
) => PromiseLike<number>;

async function deliverTwice(charge: Charge) {
  const { deliver } = open();
  let charges = 0;
  const work: Execution['work'] = async (holdfast, context) => {
    const receipt = await charge(holdfast, context, async () => ++charges);
    await context.wait({ minutes: 1 });
    return receipt;
  };
  const receipts = [(await deliver(work)).result, (await deliver(work)).result];
  return { charges, receipts };
}

test('with once() inside a step, two deliveries charge once', async () => {
  const ending = await deliverTwice((holdfast, context, pay) =>
    context.step('charge', () => library.once(holdfast, 'charge/7', pay)),
  );
  expect(ending).toEqual({ charges: 1, receipts: [1, 1] });
});

test('with usingDurably() instead of once(), two deliveries charge twice', async () => {
  const ending = await deliverTwice((holdfast, context, pay) =>
    usingDurably(context, holdfast.lock('charge/7'), (_, child) => child.step('charge', pay), HOUR),
  );
  expect(ending).toEqual({ charges: 2, receipts: [1, 2] });
});

test('onSchedule around a wait is told to start the execution from an ordinary function', async () => {
  const event = { schedule: 'arn:report', time: '2026-01-05T00:00:00Z' };
  const { error } = await open().deliver((holdfast, context) =>
    library.onSchedule(holdfast, () => context.wait({ minutes: 1 }))(event, context.lambdaContext),
  );
  expect(error).toMatch(/from an ordinary function.*onSchedule/);
  expect(error).not.toContain('usingDurably');
});

test('a lock inside once() gets the advice for both', async () => {
  const { error } = await open().deliver((holdfast, context) =>
    library.once(holdfast, 'it', () => holdfast.lock('it').using(() => context.wait({ hours: 1 }))),
  );
  expect(error).toMatch(/once\(\) within one step.*For a lock, use usingDurably/);
});

test('with a key, the transactions of two deliveries commit once', async () => {
  const { deliver, other } = open();
  const sell = (holdfast: Holdfast) =>
    library.transactions(holdfast, { tables }).transact(
      async (tx) => {
        const item = await tx.get<{ sold: number }>('stock', { sku: 'tea' });
        tx.put('stock', { sku: 'tea', sold: (item?.sold ?? 0) + 1 });
      },
      { key: 'order/7' },
    );
  const work: Execution['work'] = async (holdfast, context) => {
    await context.step(async () => void (await sell(holdfast)));
    await context.wait({ minutes: 1 });
    return 'done';
  };
  expect([(await deliver(work)).result, (await deliver(work)).result]).toEqual(['done', 'done']);
  const items = await library.transactions(other, { tables }).read([['stock', { sku: 'tea' }]]);
  expect(items).toMatchObject([{ sold: 1 }]);
});

const permit = (holdfast: Holdfast) => library.semaphore(holdfast, 'a', { permits: 1 });
const wait = (_: unknown, context: DurableContext) => context.wait({ minutes: 1 });

test.each<
  [string, Execution['work'], (holdfast: Holdfast) => { explain(): Promise<{ free: number }> }[]]
>([
  [
    'a lock, also in place of a leadership or a read-write lock,',
    (holdfast, context) => usingDurably(context, holdfast.lock('a'), wait, HOUR),
    (holdfast) => [holdfast.lock('a')],
  ],
  [
    'a permit, also in place of a slot,',
    (holdfast, context) => usingDurably(context, permit(holdfast), wait, HOUR),
    (holdfast) => [permit(holdfast)],
  ],
  [
    'each of several nested locks',
    (holdfast, context) =>
      usingDurably(
        context,
        holdfast.lock('a'),
        (_, child) => usingDurably(child, holdfast.lock('b'), wait, HOUR),
        HOUR,
      ),
    (holdfast) => [holdfast.lock('a'), holdfast.lock('b')],
  ],
])('%s is held during the suspension, and free at the end', async (_, work, resourcesOf) => {
  const { deliver, other } = open();
  const free: number[][] = [];
  const look = async () => {
    free.push(await Promise.all(resourcesOf(other).map(async (it) => (await it.explain()).free)));
  };
  const { error } = await deliver(work, { beforeInvocation: look });
  await look();
  expect(error).toBeUndefined();
  expect(free).toEqual([1, 0, 1].map((units) => resourcesOf(other).map(() => units)));
});
