import { expect, test } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { ItemHistory, MemoryEngine, VirtualClock } from '../../../lib/testing/index.ts';
import { type TransactionsOptions, transactions } from '../../../lib/transaction/index.ts';

test('one definition of tables serves transactions and the engine in memory', async () => {
  const inferred = { stock: ['sku'] };
  const tables: TransactionsOptions['tables'] = inferred;
  const clock = new VirtualClock();
  const onChange = new ItemHistory(clock, tables).record;
  const engine = new MemoryEngine({ tables, onChange });
  await engine.write({ kind: 'put', table: 'stock', item: { sku: { S: 'tea' } } });
  const shop = transactions(new Holdfast({ engine, clock }), { tables });
  expect(await clock.run(shop.read([['stock', { sku: 'tea' }]]))).toEqual([{ sku: 'tea' }]);
});
