import { expect, test } from 'vitest';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { type Transaction, transactions } from '../../../../lib/transaction/index.ts';

const tables = { reports: ['id'] };

/** Delivers records that take these times until the batch succeeds, at most ten times. */
async function deliver(
  way: 'loop' | 'group',
  durationsMs: readonly number[],
  { timeoutMs = 30_000, reads = false },
) {
  const table = new VirtualTable({ tables });
  const consumer = table.function(
    'consumer',
    ({ holdfast, sleep }) => {
      const shop = transactions(holdfast, { tables });
      const render = async (tx: Transaction, index: number) => {
        if (reads) await tx.get('reports', { id: `${index}` });
        await sleep(durationsMs[index] ?? 0);
        tx.put('reports', { id: `${index}` });
        tx.update('reports', { id: 'total' }, { add: { count: 1 }, mustExist: false });
      };
      const handler = async () => {
        const records = [...durationsMs.keys()];
        if (way === 'group')
          await shop.transactAllSettled(records, render, { key: (index) => `${index}` });
        else
          for (const index of records)
            await shop.transact((tx) => render(tx, index), { key: `${index}` });
        return true;
      };
      return holdfast.handler(handler);
    },
    { timeoutMs },
  );
  let deliveries = 1;
  while (deliveries < 10 && !(await table.clock.run(consumer.invoke({}).catch(() => false)))) {
    deliveries += 1;
    await table.clock.advance(60_000);
  }
  return { deliveries, writeUnits: table.capacity.bill().writeUnits };
}

test.each([
  [[16_000, 16_000, 16_000], {}],
  [[16_000, 16_000], {}],
  [[9_000, 9_000, 9_000, 9_000, 9_000, 9_000], {}],
  [[0, 0, 16_000, 16_000], { reads: true }],
  [[1_500, 1_500, 1_500], { timeoutMs: 3_000 }],
])('group commit of records of %j ms with %j gets on like a loop', async (durationsMs, options) => {
  const loop = await deliver('loop', durationsMs, options);
  const group = await deliver('group', durationsMs, options);
  // Functions that read items of their own first run to fetch those items.
  expect(group.deliveries).toBeLessThanOrEqual(loop.deliveries + ('reads' in options ? 1 : 0));
  expect(loop.deliveries).toBeLessThan(5);
});

test.each([300, 14_000])('two records of %i ms share a commit if there is time', async (ms) => {
  expect(await deliver('group', [ms, ms], {})).toEqual(await deliver('group', [0, 0], {}));
});

test('quick records share the commit of a slow record if only one commit fits', async () => {
  const quick = await deliver('group', [0, 0, 0], { timeoutMs: 3_000 });
  for (let ms = 2_260; ms <= 2_460; ms += 20) {
    expect(await deliver('group', [ms, 0, 0], { timeoutMs: 3_000 })).toEqual(quick);
  }
});

test.each([[[16_000, 300, 50, 8_000]], [[16_000, 300, 50, 8_000, 0, 0]], [[16_000, 50, 8_000]]])(
  'records of %j ms need one delivery, although the first is committed early',
  async (durationsMs) => {
    expect(await deliver('group', durationsMs, { reads: true })).toMatchObject({ deliveries: 1 });
  },
);
