import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument, type UpdateCommandInput } from '@aws-sdk/lib-dynamodb';
import { Entity } from 'electrodb';
import * as v from 'valibot';
import { afterAll, beforeEach, expect, test } from 'vitest';
import type { Holdfast } from '../../lib/index.ts';
import { startLocalStack } from '../../lib/local/index.ts';
import { type Transaction, transactions } from '../../lib/transaction/index.ts';
import { findRecipe } from './load.ts';
import { promise } from './promise.ts';
import type { World } from './world.ts';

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

type Recipe = (id: string, amount: number, key?: string) => Promise<unknown>;
const addInterest = findRecipe<Recipe>(['addInterest'])({ Account, bank });

function withdraw(id: string, cents: number, key?: string): Promise<unknown> {
  const Update = Account.patch({ id })
    .add({ balance: -cents, version: 1 })
    .where(({ balance }, { gte }) => gte(balance, cents))
    .params<UpdateCommandInput>();
  const refused = (item?: object) => new Error(item ? 'not enough money' : 'no such account');
  return bank.transact((tx) => tx.add({ Update }, refused), key ? { key } : {});
}

beforeEach(() => Account.put({ id, balance: 100, version: 1 }).go());
afterAll(() => {
  client.destroy();
  return stack.stop();
});

test('concurrent changes of an entity all count if they read through tx', async () => {
  await Promise.all(
    ['may', 'june', 'july'].map((month) => addInterest(id, 1, `interest/${month}`)),
  );
  expect(await stored()).toEqual({ id, balance: 800, version: 4 });
  await expect(addInterest('nobody', 1, 'interest/nobody')).rejects.toThrow('no such account');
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
  await addInterest(id, 1, 'interest/august');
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
  await addInterest(id, 1, 'interest/september');
  expect(v.is(v.strictObject(entries), await read())).toBe(false);
  expect(v.is(v.strictObject({ ...entries, _v: v.optional(v.string()) }), await read())).toBe(true);
});

const tables = { bank: ['pk'] } as const;

/** Calls a recipe from several processes, and returns the account, which starts with 100. */
async function changeAccount(world: World, start: (provided: object) => Recipe, amount: number) {
  const bankOf = (holdfast: Holdfast) => transactions(holdfast, { tables });
  const observer = bankOf(world.observer());
  const { Item } = Account.put({ id, balance: 100, version: 0 }).params();
  await observer.transact((tx) => tx.put('bank', Item));
  const change = world.services<string, unknown>(({ holdfast }) => {
    const recipe = start({ Account, bank: bankOf(holdfast) });
    return (key) =>
      recipe(id, amount, key).catch((error: Error) => {
        if (error.message !== 'not enough money') throw error;
      });
  });
  await world.callers(6, 100, (index) => world.deliver(() => change(`request/${index}`)));
  const [account] = await observer.read([['bank', Key]]);
  return { balance: Number(account?.balance), version: Number(account?.version) };
}

promise<Recipe>(
  'no payment of interest overwrites another, or is repeated',
  {
    names: ['addInterest'],
    tables,
    controls: [
      {
        find: `return bank.transact(async (tx) => {
    const account = await tx.get<{ balance: number }>(TableName, Key);`,
        replace: `const readBefore = bank.read([[TableName, Key]]);
  readBefore.catch(() => {});
  return bank.transact(async (tx) => {
    const [account] = await readBefore;`,
        violation: 'update lost',
      },
      { find: ', { key }', replace: '', violation: 'paid twice' },
    ],
  },
  async (world, recipe) => {
    const { balance, version } = await changeAccount(world, recipe, 1);
    world.check(version >= 6 && balance === 100 * 2 ** version, 'update lost');
    world.check(version <= 6, 'paid twice');
  },
);
