import { describe, expect, test } from 'vitest';
import { encodeItem } from '../../../../lib/core/table/codec.ts';
import type { PlainItem, Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { endingOf, keyOf, TransactionStage } from '../../../support/features/transactions.ts';
import { key } from '../shop.ts';

type Body = (tx: Transaction) => unknown;

function setUp(item: PlainItem, library?: Library) {
  const stage = new TransactionStage(library);
  stage.write(encodeItem({ ...key, ...item }));
  const shop = stage.client();
  return {
    stage,
    shop,
    stored: () => stage.tables.peek({ table: 'items', key: keyOf('a') }),
    end: (body: Body) => stage.run(endingOf(shop.transact(body).then(() => 'committed'))),
  };
}

const asItIs = (body: Body) => body;
const afterRead = (body: Body) => (tx: Transaction) => tx.get('items', key).then(() => body(tx));
const WAYS = [
  ['that is unread', asItIs],
  ['that was read', afterRead],
] as const;

describe.each(WAYS)("the user's own _v in an item %s", (_, way) => {
  const OF_A = { TableName: 'items', Key: key };
  const setting = (name: string) => ({
    ...OF_A,
    UpdateExpression: 'SET #a = :a',
    ExpressionAttributeNames: { '#a': name },
    ExpressionAttributeValues: { ':a': 4 },
  });

  const count = way((tx) => tx.update('items', key, { add: { value: 1 } }));

  guarantee('survives an update', { without: 'own-version-erased' }, async (library) => {
    const { end, stored } = setUp({ _v: 3 }, library);
    await end(count);
    return JSON.stringify(stored()?._v) === '{"N":"3"}';
  });

  test.each([
    ['1.2.0', 'invalid-argument'],
    ['', 'invalid-argument'],
    ['2026-01-01T10:00:00Z', 'invalid-argument'],
    ['0123456789abcdef', 'committed'],
    ['q83v+rze/RI0VniQ', 'committed'],
    ['0f8fad5b-d9cb-469f-a165-70867728950e', 'committed'],
  ])('with the text %j: %s', async (_v, ending) => {
    const bodies = [count, way((tx) => tx.put('items', key))];
    for (const body of bodies) expect(await setUp({ _v }).end(body)).toBe(ending);
    expect(await setUp({}).end(way((tx) => tx.put('items', { ...key, _v })))).toBe(ending);
  });

  test.each<[string, string, Body]>([
    ['an update', 'invalid-argument', (tx) => tx.update('items', key, { set: { value: 1 } })],
    ['a put', 'invalid-argument', (tx) => tx.put('items', key)],
    ['an added update', 'invalid-argument', (tx) => tx.add({ Update: setting('value') })],
    [
      'an added put',
      'invalid-argument',
      (tx) => tx.add({ Put: { TableName: 'items', Item: key } }),
    ],
    ['an added update of it', 'committed', (tx) => tx.add({ Update: setting('_v') })],
    [
      'an added put with it',
      'committed',
      (tx) => tx.add({ Put: { TableName: 'items', Item: { ...key, _v: 4 } } }),
    ],
    ['its removal', 'committed', (tx) => tx.update('items', key, { remove: ['_v'] })],
    ['a delete', 'committed', (tx) => tx.delete('items', key)],
    ['a write of another item', 'committed', (tx) => tx.put('items', { id: 'b' })],
  ])('after %s: %s', async (_, ending, body) => {
    expect(await setUp({ _v: 3 }).end(way(body))).toBe(ending);
  });
});

test('a marker of the length that the error advises is removed by a fenced put', async () => {
  const { stage, shop } = setUp({ _v: 3 });
  const refusal = await stage.run(shop.transact((tx) => tx.put('items', key)).catch(String));
  const length = Number(/store (\d+) new random characters/.exec(`${refusal}`)?.[1]);
  const hold = await stage.run(stage.process('writer').holdfast.lock('a').acquire());
  const copied = { ...key, _v: 'x'.repeat(length) };
  expect(hold.fence({ TableName: 'items', Item: copied }).Item).not.toHaveProperty('_v');
});

describe.each(WAYS)('a dotted name in an item %s', (_, way) => {
  const ITEM = { address: { city: 'Bern' }, lines: [1], example: 'text' };
  const set = (name: string) => way((tx) => tx.update('items', key, { set: { [name]: 1 } }));

  guarantee(
    'never hides a nested field',
    { without: 'path-becomes-attribute' },
    async (library) => {
      const { end, stored } = setUp(ITEM, library);
      await end(set('address.city'));
      return stored()?.['address.city'] === undefined;
    },
  );

  test.each([
    ['address.city', 'invalid-argument'],
    ['lines[0]', 'invalid-argument'],
    ['lines.0', 'invalid-argument'],
    ['example.com', 'committed'],
    ['ada@example.com', 'committed'],
  ])('%s: %s', async (name, ending) => {
    expect(await setUp(ITEM).end(set(name))).toBe(ending);
  });

  test.each<[string, string, Body]>([
    ['an add', 'invalid-argument', (tx) => tx.update('items', key, { add: { 'address.n': 1 } })],
    [
      'a map of the same update',
      'invalid-argument',
      (tx) => tx.update('items', key, { set: { origin: {}, 'origin.city': 'Oslo' } }),
    ],
    [
      'a map of an earlier put',
      'invalid-argument',
      (tx) => [tx.put('items', { ...key, origin: {} }), set('origin.city')(tx)].at(-1),
    ],
    [
      'a map that the update removes',
      'committed',
      (tx) => tx.update('items', key, { set: { 'address.city': 1 }, remove: ['address'] }),
    ],
    ['a put', 'committed', (tx) => tx.put('items', { ...key, ...ITEM, 'address.city': 1 })],
    ['a removal', 'committed', (tx) => tx.update('items', key, { remove: ['address.city'] })],
  ])('with %s: %s', async (_, ending, body) => {
    expect(await setUp(ITEM).end(way(body))).toBe(ending);
  });
});

test.each([
  [1, 1],
  [25, 1],
  [60, 2],
])('%i counts with dots take %i requests, and depend on no read', async (length, requests) => {
  const { stage, shop, end } = setUp({ address: {} });
  const add = Object.fromEntries(Array.from({ length }, (_, index) => [`site${index}.com`, 1]));
  const count = () => shop.transact((tx) => tx.update('items', key, { add }));
  const commits = await stage.run(Promise.all([count(), count()]));
  expect(commits).toMatchObject([{ attempts: 1 }, { attempts: 1 }]);
  expect(stage.ledger.bill().requests).toBe(2 * requests);
  const mistake = { add: { ...add, 'address.number': 1 } };
  expect(await end((tx) => tx.update('items', key, mistake))).toBe('invalid-argument');
});

test.each(WAYS)('a path fails only its own input, beside one %s', async (_, way) => {
  const { stage, shop, stored } = setUp({ address: {} });
  const count =
    (name: string): Body =>
    (tx) =>
      tx.update('items', key, { add: { [name]: 1 } });
  const body = (tx: Transaction, name: string) =>
    (name === 'b.com' ? way : asItIs)(count(name))(tx);
  const names = ['a.com', 'address.number', 'b.com'];
  const results = await stage.run(shop.transactAllSettled(names, body, { key: String }));
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
  expect(names.filter((name) => stored()?.[name])).toEqual(['a.com', 'b.com']);
});
