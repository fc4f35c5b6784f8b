import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { Entity } from 'electrodb';
import * as v from 'valibot';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { startLocalStack } from '../../../lib/local/index.ts';
import { type Transaction, transactions } from '../../../lib/transaction/index.ts';
import { loadRecipe } from './load.ts';

const stack = await startLocalStack({ tables: { bank: ['pk'] } });
const client = DynamoDBDocument.from(new DynamoDBClient(stack.clientConfig));
const bank = transactions(stack.holdfast, { tables: { bank: ['pk'] } });
const Account = new Entity(
  {
    model: { service: 'bank', entity: 'account', version: '1' },
    attributes: {
      id: { type: 'string' },
      balance: { type: 'number' },
      version: { type: 'number' },
    },
    indexes: { byId: { pk: { field: 'pk', composite: ['id'] } } },
  },
  { table: 'bank', client },
);
const id = 'ada';
const { Key } = Account.get({ id }).params();
const stored = async () => (await Account.get({ id }).go({ consistent: true })).data;

type Recipe = (id: string, amount: number) => Promise<unknown>;
const addInterest = await loadRecipe<Recipe>('migrate.md', 'addInterest', { Account, bank });
const withdraw = await loadRecipe<Recipe>('migrate.md', 'withdraw', { Account, bank });

beforeEach(() => Account.put({ id, balance: 100, version: 1 }).go());
afterAll(() => {
  client.destroy();
  return stack.stop();
});

test('concurrent changes of an entity all count if they read through tx', async () => {
  await Promise.all([1, 1, 1].map((rate) => addInterest(id, rate)));
  expect(await stored()).toEqual({ id, balance: 800, version: 4 });
  await expect(addInterest('nobody', 1)).rejects.toThrow('no such account');
});

test.each([
  ['tx.get', 71, (tx: Transaction) => tx.get('bank', Key)],
  ["the entity's get", 101, stored],
])('an increment that reads with %s before a withdrawal leaves %i', async (_, balance, read) => {
  let withdrawal: Promise<unknown> | undefined;
  await bank.transact(async (tx) => {
    const account = await read(tx);
    withdrawal ??= Account.patch({ id }).subtract({ balance: 30 }).go();
    await withdrawal;
    tx.update('bank', Key, { set: { balance: Number(account?.balance) + 1 } });
  });
  expect(await stored()).toMatchObject({ balance });
});

test("an application's optimistic lock notices only transactions that raise its version", async () => {
  const saveStale = () =>
    Account.patch({ id })
      .set({ balance: 5 })
      .where(({ version }, { eq }) => eq(version, 1))
      .go();
  await bank.transact((tx) => tx.update('bank', Key, { set: { balance: 200 } }));
  await saveStale();
  expect(await stored()).toMatchObject({ balance: 5 });
  await addInterest(id, 1);
  await expect(saveStale()).rejects.toThrow(/conditional request failed/);
});

test("refused gets the item that made an entity's condition false", async () => {
  await withdraw(id, 70);
  await expect(withdraw(id, 70)).rejects.toThrow('not enough money');
  await expect(withdraw('nobody', 1)).rejects.toThrow('no such account');
  expect(await stored()).toEqual({ id, balance: 30, version: 2 });
});

test('a strict schema must allow _v', async () => {
  const read = async () => (await client.get({ TableName: 'bank', Key })).Item ?? {};
  const entries = v.entriesFromList(Object.keys(await read()), v.unknown());
  await addInterest(id, 1);
  expect(v.is(v.strictObject(entries), await read())).toBe(false);
  expect(v.is(v.strictObject({ ...entries, _v: v.optional(v.string()) }), await read())).toBe(true);
});
