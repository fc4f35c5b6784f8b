/** Code that was written for the SDK's document client, and is moved into a transaction. */
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument, NumberValue } from '@aws-sdk/lib-dynamodb';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Holdfast } from '../../../../lib/index.ts';
import { MemoryEngine } from '../../../../lib/testing/index.ts';
import { transactions } from '../../../../lib/transaction/index.ts';
import { endingOf, interrupted, TransactionStage } from '../../../support/features/transactions.ts';
import { key } from '../shop.ts';

afterEach(() => vi.restoreAllMocks());

class Address {
  city = 'Oslo';
  format = () => this.city;
}

/** The client only has the options: the engine serves the transaction. */
async function store(value: unknown, marshallOptions = {}) {
  const plain = new DynamoDBClient({ region: 'local', endpoint: 'http://127.0.0.1:1' });
  const client = DynamoDBDocument.from(plain, { marshallOptions });
  const tables = { items: ['id'] } as const;
  const engine = new MemoryEngine({ tables: { ...tables, markers: ['pk', 'sk'] } });
  const shop = transactions(new Holdfast({ table: 'markers', client }), { tables, engine });
  await shop.transact((tx) => tx.add({ Put: { TableName: 'items', Item: { id: 'a', value } } }));
  return engine.tables.itemsOf('items')[0]?.value;
}

test.each([
  [[new Address()], { L: [{ M: { city: { S: 'Oslo' } } }] }],
  [new Map([['a', 1]]), { M: { a: { N: '1' } } }],
  [new Set([NumberValue.from('1.5')]), { NS: ['1.5'] }],
  [new Int8Array([-1]).buffer, { B: new Uint8Array([255]) }],
  [Object('text'), { S: 'text' }],
])('tx.add stores %o as the document client does', async (value, stored) => {
  expect(await store(value)).toEqual(stored);
});

test.each([
  ['removeUndefinedValues', [1, undefined], { L: [{ N: '1' }] }],
  ['convertEmptyValues', new Set(), { NULL: true }],
  ['allowImpreciseNumbers', 1e20, { N: `${10n ** 20n}` }],
])('tx.add changes a value only with the option %s', async (option, value, stored) => {
  expect(await store(value, { [option]: true })).toEqual(stored);
  await expect(store(value)).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('tx.add refuses a date, which the document client would store as an empty map', async () => {
  await expect(store(new Date(0), { convertClassInstanceToMap: true })).rejects.toThrow('Date');
});

test("forEach's index is no callback of tx.add", async () => {
  const Put = {
    TableName: 'items',
    Item: { id: 'a' },
    ConditionExpression: 'attribute_exists(id)',
  };
  const call = new TransactionStage().client().transact((tx) => [{ Put }].forEach(tx.add, tx));
  await expect(call).rejects.toMatchObject({ code: 'check-failed' });
});

describe('an added element of TransactItems', () => {
  const set = (from: unknown, to: number) => ({
    Update: {
      TableName: 'items',
      Key: key,
      UpdateExpression: 'SET #value = :to',
      ConditionExpression: 'attribute_not_exists(id) OR #value = :from',
      ExpressionAttributeNames: { '#value': 'value' },
      ExpressionAttributeValues: { ':from': from, ':to': to },
    },
  });

  test('fails the transaction if its condition is false, unless a read was outdated', async () => {
    const stage = new TransactionStage();
    const shop = stage.client();
    await shop.transact((tx) => tx.put('items', { ...key, value: 1 }));
    expect(await endingOf(shop.transact((tx) => tx.add(set(7, 8))))).toBe('check-failed');
    const between = () => shop.transact((tx) => tx.add(set(1, 10)));
    const body = interrupted(between, async (tx, pause) => {
      const value = (await tx.get('items', key))?.value;
      await pause();
      tx.add(set(value, Number(value) + 1));
    });
    await stage.clock.run(shop.transact(body));
    expect(stage.storedValue('a')).toBe('11');
  });

  test.each([
    [{}, 'exactly one of Put, Update'],
    [{ Delete: { TableName: 'items' } }, 'Delete.Key: '],
    [set(new Date(), 1), 'Update.ExpressionAttributeValues.:from: '],
  ])('is refused if it is malformed: %#', async (element, message) => {
    await expect(new TransactionStage().client().transact((tx) => tx.add(element))).rejects.toThrow(
      message,
    );
  });
});
