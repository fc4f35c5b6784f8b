import { expect, test } from 'vitest';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { TransactionStage } from '../../../support/features/transactions.ts';
import { key, open } from '../shop.ts';

test.each<[string, (tx: Transaction, odd: object) => unknown]>([
  ['item.list[0].__proto__', (tx, odd) => tx.put('items', { ...key, list: [odd] })],
  ['set.__proto__', (tx, odd) => tx.update('items', key, { set: odd })],
  [
    'Put.Item.map.__proto__',
    (tx, odd) => tx.add({ Put: { TableName: 'items', Item: { id: { S: 'a' }, map: { M: odd } } } }),
  ],
])('a field that the SDK would drop is refused as %s', async (argument, write) => {
  const { shop } = open();
  const odd = JSON.parse('{"__proto__":{"S":"x"}}');
  await expect(shop.transact((tx) => write(tx, odd))).rejects.toMatchObject({ argument });
});

test('no part of an item is dropped silently', async () => {
  class Account {
    readonly id = 'a';
    readonly #balance = 7;
    covers(sum: number): boolean {
      return sum <= this.#balance;
    }
  }
  const put = (item: object) =>
    new TransactionStage().client().transact((tx) => tx.put('items', item));
  await expect(put({ ...key, _v: 3 })).rejects.toThrow(/^item._v: /);
  await expect(put(new Account())).rejects.toThrow('expected plain data');
});
