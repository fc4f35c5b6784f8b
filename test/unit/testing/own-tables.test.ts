import { expect, test } from 'vitest';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';

test("a virtual table runs transactions on the user's own tables", async () => {
  const tables = { stock: ['sku'], orders: ['customer', 'number'] } as const;
  const table = new VirtualTable({ tables });
  const { holdfast, network } = table.process('shop');
  const shop = transactions(holdfast, { tables });
  network.onNextWrite({ kind: 'lose-answer' });
  const order = { customer: 'ada', number: 1 };
  await table.clock.run(shop.transact(async (tx) => tx.put('orders', order)));
  const read = shop.read([
    ['orders', order],
    ['stock', { sku: 'a' }],
  ]);
  expect(await table.clock.run(read)).toEqual([order, undefined]);
});

test.each([['sku'], [[]], [['a', 'b', 'c']]])('a virtual table refuses the key %j', (stock) => {
  expect(() => new VirtualTable({ tables: { stock } } as never)).toThrow(/^tables\.stock: /);
});
