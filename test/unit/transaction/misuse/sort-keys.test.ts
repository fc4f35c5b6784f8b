import { expect, test } from 'vitest';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import * as asItIs from '../../../mutation/surface.ts';
import { endingOf, TransactionStage } from '../../../support/features/transactions.ts';
import { Stage } from '../../../support/stage/stage.ts';

const NINE = { day: 'monday', hour: '9' };
const TEN = { day: 'monday', hour: '10' };
const Put = { TableName: 'slots', Item: NINE };

/** The program declares the table without its sort key. */
function setUp(library: Library = asItIs) {
  const stage = new Stage(library, { slots: ['day', 'hour'] });
  const { holdfast } = stage.process('calendar');
  const calendar = library.transactions(holdfast, { tables: { slots: ['day'] } });
  const isStored = ({ day, hour }: typeof NINE) =>
    stage.tables.peek({ table: 'slots', key: { day: { S: day }, hour: { S: hour } } }) !==
    undefined;
  return { stage, calendar, isStored };
}

guarantee(
  'two puts that differ only in a forgotten sort key store nothing',
  { without: { 'forgotten-sort-key-merges-puts': 'storesNothing' } },
  async (library) => {
    const { stage, calendar, isStored } = setUp(library);
    const call = calendar.transact((tx) => [NINE, TEN].map((slot) => tx.put('slots', slot)));
    const message = await stage.run(call.catch((error: Error) => error.message));
    return {
      storesNothing: ![NINE, TEN].some(isStored),
      namesTheCause: `${message}`.includes('sort key'),
    };
  },
);

test.each<[string, (tx: Transaction) => unknown]>([
  ['a delete and a put', (tx) => [tx.delete('slots', NINE), tx.put('slots', TEN)]],
  ['a put and an update', (tx) => [tx.put('slots', NINE), tx.update('slots', TEN, {})]],
  ['a put and a read', (tx) => Promise.all([tx.put('slots', NINE), tx.get('slots', TEN)])],
  ['an insert and a put', (tx) => tx.insert('slots', NINE).then(() => tx.put('slots', TEN))],
  ['two added puts', (tx) => [tx.add({ Put }), tx.add({ Put: { ...Put, Item: TEN } })]],
])('so do %s', async (_, body) => {
  const { stage, calendar, isStored } = setUp();
  expect(await stage.run(endingOf(calendar.transact(body)))).toBe('invalid-argument');
  expect([NINE, TEN].filter(isStored)).toEqual([]);
});

test('no input of a group commit is reported as stored without being so', async () => {
  const { stage, calendar, isStored } = setUp();
  const put = (tx: Transaction, slot: object) => tx.put('slots', slot);
  const call = calendar.transactAllSettled([NINE, TEN], put, { key: ({ hour }) => `book/${hour}` });
  const results = await stage.run(call);
  expect(results.map(({ status }) => status === 'fulfilled')).toEqual([NINE, TEN].map(isStored));
});

test('a correct key is confirmed by one read, and only after a second put', async () => {
  const stage = new TransactionStage();
  const shop = stage.client();
  const requestsOf = async (body: (tx: Transaction) => unknown) => {
    stage.ledger.clear();
    await stage.run(shop.transact(body));
    return stage.ledger.bill().requests;
  };
  const put = (tx: Transaction) => tx.put('items', { id: 'a', value: 1 });
  expect(await requestsOf((tx) => [put(tx), tx.update('items', { id: 'a' }, {})])).toBe(1);
  expect(await requestsOf((tx) => [put(tx), put(tx)])).toBe(2);
  expect(await requestsOf((tx) => [put(tx), put(tx)])).toBe(1);
});
