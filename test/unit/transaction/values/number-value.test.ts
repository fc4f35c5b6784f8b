/** Items of a document client with `wrapNumbers`, whose numbers are all `NumberValue`s. */
import { NumberValue } from '@aws-sdk/lib-dynamodb';
import { expect, test } from 'vitest';
import { encodeResult } from '../../../../lib/core/table/result.ts';
import { ExactNumber, type Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { TransactionStage } from '../../../support/features/transactions.ts';
import { allowWarning, captureWarnings } from '../../../support/stage/warnings.ts';

const LONG = '1234567890123456789.0123456789012345678';
const KEY = { id: 'a' };
const long = NumberValue.from(LONG);

async function stored(body: (tx: Transaction) => unknown) {
  const stage = new TransactionStage();
  await stage.run(stage.client().transact(body));
  return stage.tables.itemsOf('items')[0];
}

const value = { list: [long], map: { long }, set: new Set([long]) };

test.each<[string, (tx: Transaction) => unknown]>([
  ['put', (tx) => tx.put('items', { ...KEY, value })],
  ['insert', (tx) => tx.insert('items', { ...KEY, value })],
  ['update', (tx) => tx.update('items', KEY, { set: { value }, mustExist: false })],
])('tx.%s stores every digit of a NumberValue, at any depth', async (_, body) => {
  expect((await stored(body))?.value).toEqual({
    M: { list: { L: [{ N: LONG }] }, map: { M: { long: { N: LONG } } }, set: { NS: [LONG] } },
  });
});

test('a NumberValue is added exactly', async () => {
  const item = await stored((tx) => {
    tx.update('items', KEY, { add: { value: long }, mustExist: false });
    tx.update('items', KEY, { add: { value: NumberValue.from('1e-19') } });
  });
  expect(item?.value).toEqual({ N: `${LONG.slice(0, -1)}9` });
});

test('a set keeps each number once, however it is written', async () => {
  const value = new Set([NumberValue.from('1.50'), NumberValue.from('15e-1'), 1.5]);
  const item = await stored((tx) => tx.put('items', { ...KEY, value }));
  expect(item?.value).toEqual({ NS: ['1.5'] });
});

guarantee(
  'a key is the same item as a number and as a NumberValue',
  { without: 'number-value-keeps-its-notation' },
  async (lib) => {
    const stage = new TransactionStage(lib);
    const found = stage.client().transact(async (tx) => {
      tx.put('items', { id: 7, value: 1 });
      throw await tx.get('items', { id: NumberValue.from('7.0') });
    });
    return (await stage.run(found.catch((item) => item)))?.value === 1;
  },
);

test('every step finds an item by a key that is a NumberValue', async () => {
  const stage = new TransactionStage();
  const shop = stage.client();
  const key = { id: long };
  await stage.run(shop.transact((tx) => tx.insert('items', { ...key, value: 1 })));
  const change = async (tx: Transaction) => {
    await tx.check('items', key, (item) => item?.value === 1);
    tx.update('items', key, { set: { ...key, value: 2 } });
  };
  await stage.run(shop.transact(change));
  expect(await stage.run(shop.read([['items', key]]))).toEqual([
    { id: new ExactNumber(LONG), value: 2 },
  ]);
  await stage.run(shop.transact((tx) => tx.delete('items', key)));
  expect(stage.tables.itemsOf('items')).toEqual([]);
});

test.each(['', 'tea', '0x10', '1e200', '1'.repeat(39)])(
  "the NumberValue '%s' is refused with its path",
  async (text) => {
    const item = { ...KEY, prices: [NumberValue.from(text)] };
    await expect(stored((tx) => tx.put('items', item))).rejects.toMatchObject({
      code: 'invalid-argument',
      argument: 'item.prices[0]',
      message: expect.stringContaining('at most 38 digits'),
    });
  },
);

async function replayOf<Value>(result: Value, stage = new TransactionStage()): Promise<Value> {
  await stage.run(stage.client().transact(() => result, { key: 'k' }));
  return (await stage.run(stage.client().transact(() => result, { key: 'k' }))).value;
}

guarantee(
  'a repeated call returns a NumberValue as a number',
  { without: 'number-value-replayed-as-map' },
  async (lib) => {
    allowWarning('HOLDFAST_INSTANCE_AS_DATA');
    return `${(await replayOf({ long }, new TransactionStage(lib))).long}` === LONG;
  },
);

test('a replayed NumberValue has the same JSON and methods, and can be stored', async () => {
  allowWarning('HOLDFAST_INSTANCE_AS_DATA');
  const result = { long, list: [NumberValue.from('12')] };
  const replay = await replayOf(result);
  expect(JSON.stringify(replay)).toBe(JSON.stringify(result));
  expect(replay.list[0]?.toBigInt()).toBe(12n);
  expect(replay.long.toAttributeValue()).toEqual({ N: LONG });
  expect((await stored((tx) => tx.put('items', { ...KEY, ...replay })))?.long).toEqual({ N: LONG });
});

guarantee(
  'a NumberValue in a result causes a warning, but only under a key',
  { without: { 'number-value-replayed-in-silence': 'warnsOnce' } },
  async (lib) => {
    // A process emits each text only once, so this test needs a class name of its own.
    class Price extends NumberValue {}
    const body = () => ({ prices: new Set([new Price('19.99')]) });
    const warnings = captureWarnings();
    const stage = new TransactionStage(lib);
    await stage.run(stage.client().transact(body));
    expect(warnings).toEqual([]);
    await stage.run(stage.client().transact(body, { key: 'k' }));
    return {
      warnsOnce: warnings.length === 1,
      saysWhatToDo: /Price.*NumberValue\.from\(text\)/.test(`${warnings}`),
    };
  },
);

test('a replayed NumberValue causes no warning as the result of another transaction', async () => {
  allowWarning('HOLDFAST_INSTANCE_AS_DATA');
  const replay = await replayOf(long);
  const warnings = captureWarnings();
  expect(await replayOf(replay)).toStrictEqual(replay);
  expect(warnings).toEqual([]);
});

test('data that only looks like a stored NumberValue stays data', async () => {
  const result = [{ value: '1', isNumberValue: undefined }, { isNumberValue: true }, new Date(0)];
  expect(await replayOf(result)).toStrictEqual([{ value: '1' }, ...result.slice(1)]);
});

test('a stored NumberValue uses only types that every release decodes', () => {
  expect(encodeResult(long)).toEqual({
    exact: `{"value":"${LONG}","isNumberValue":["undefined",""]}`,
  });
});
