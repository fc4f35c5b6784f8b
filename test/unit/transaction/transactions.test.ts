import { describe, expect, test } from 'vitest';
import { isHoldfastError } from '../../../lib/index.ts';
import type { Interceptor } from '../../../lib/testing/index.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import {
  busyWith,
  endingOf,
  keyOf,
  TransactionStage,
} from '../../support/features/transactions.ts';

const key = { id: 'a' };

/** A shop whose requests take 10 ms. The item `a` has the value 1. */
function open(library?: Library, atTable?: Interceptor) {
  const stage = new TransactionStage(library);
  stage.write({ ...keyOf('a'), value: { N: '1' } });
  const { holdfast, network } = stage.process('shop', { atTable });
  const shop = stage.library.transactions(holdfast, { tables: { items: ['id'] } });
  return { stage, shop, network, end: (work: Promise<unknown>) => stage.run(endingOf(work)) };
}

async function increment(tx: Transaction): Promise<number> {
  const value = Number((await tx.get('items', key))?.value) + 1;
  tx.update('items', key, { set: { value } });
  return value;
}

guarantee(
  'a key is refused for another payload',
  { without: 'transaction-fingerprint-ignored' },
  async (library) => {
    const { stage, shop, end } = open(library);
    const call = (fingerprint: unknown) => end(shop.transact(increment, { key: 'k', fingerprint }));
    const together = await Promise.all([call({ a: 1, b: 2 }), call({ a: 2 })]);
    const replay = { value: 2, isReplay: true };
    expect([await call({ b: 2, a: 1 }), await call(undefined)]).toMatchObject([replay, replay]);
    expect(stage.storedValue('a')).toBe('2');
    return [together[1], await call({ a: 2 })].every((code) => code === 'fingerprint-mismatch');
  },
);

test('a fingerprint needs a key, and is not compared with a commit that had none', async () => {
  const { shop, end } = open();
  expect(await end(shop.transact(increment, { fingerprint: 1 }))).toBe('invalid-argument');
  await end(shop.transact(increment, { key: 'k' }));
  expect(await end(shop.transact(increment, { key: 'k', fingerprint: 1 }))).toMatchObject({
    isReplay: true,
  });
});

test('a failed check names its item', async () => {
  const { stage, shop } = open();
  const error = await stage.run(shop.transact((tx) => tx.insert('items', key)).catch((e) => e));
  expect(isHoldfastError(error, 'check-failed') && [error.table, error.key]).toEqual([
    'items',
    key,
  ]);
});

test('read() takes no keys, and the same key twice', async () => {
  const { shop, end } = open();
  expect(await end(shop.read([]))).toEqual([]);
  const items = shop.read(['a', 'b', 'a'].map((id) => ['items', { id }]));
  expect(await end(items)).toEqual([{ id: 'a', value: 1 }, undefined, { id: 'a', value: 1 }]);
});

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

describe('timeoutMs: 0', () => {
  test('lets a transaction commit or fail if nobody is in the way', async () => {
    const { shop, end } = open();
    const now = { timeoutMs: 0 };
    expect(await end(shop.transact(increment, now))).toMatchObject({ value: 2 });
    expect(await end(shop.transact((tx) => tx.insert('items', key), now))).toBe('check-failed');
    expect(await end(shop.read([['items', key]], now))).toEqual([{ id: 'a', value: 2 }]);
    expect(await end(shop.outcome('k', now))).toBeUndefined();
  });

  test('does not retry after a conflict', async () => {
    const { shop, end } = open(undefined, async (call, serve) =>
      call.operation === 'transactWrite' ? busyWith(call) : serve(),
    );
    let runs = 0;
    const body = (tx: Transaction) => tx.put('items', { ...key, value: ++runs });
    expect([await end(shop.transact(body, { timeoutMs: 0 })), runs]).toEqual([
      'transaction-timeout',
      1,
    ]);
  });
});

test('read() and outcome() end with their timeout and their signal', async () => {
  const { shop, network, end } = open();
  network.isolate();
  expect(await end(shop.read([['items', key]], { timeoutMs: 0 }))).toBe('store-unavailable');
  expect(await end(shop.outcome('k', { timeoutMs: 0 }))).toBe('outcome-unknown');
  const stop = new AbortController();
  const calls = [shop.read([['items', key]], stop), shop.outcome('k', stop)].map(endingOf);
  stop.abort(new Error('enough'));
  expect(await Promise.all(calls)).toEqual(['enough', 'enough']);
});

guarantee(
  'callers of one process that want the same item run their function about twice each',
  { without: 'retries-all-at-once' },
  async (library) => {
    const { stage, shop } = open(library);
    await stage.run(shop.transact(increment));
    const calls = Array.from({ length: 40 }, () => shop.transact(increment));
    const runs = (await stage.run(Promise.all(calls))).reduce(
      (sum, each) => sum + each.attempts,
      0,
    );
    expect(stage.storedValue('a')).toBe('42');
    return runs <= 2 * 40;
  },
);

describe('a table that refuses transactions as invalid, in any words', () => {
  const failure = { reason: 'invalid-request', retryable: false, message: 'no' } as const;
  const refusing: Interceptor = async ({ operation }, serve) =>
    operation.startsWith('transact') ? { kind: 'failed', failure } : serve();

  guarantee('updates one item', { without: 'transaction-refusal-believed' }, async (library) => {
    const { stage, shop, end } = open(library, refusing);
    await Promise.all([end(shop.transact(increment)), end(shop.transact(increment))]);
    return stage.storedValue('a') === '3';
  });

  test('reads one item, and keeps the error of the function', async () => {
    const { shop, end } = open(undefined, refusing);
    const item = { id: 'a', value: 1 };
    expect(await end(shop.transact((tx) => tx.get('items', key)))).toMatchObject({ value: item });
    expect(await end(shop.read([['items', key]]))).toEqual([item]);
    const failing = async (tx: Transaction) => Promise.reject(new Error(`${await increment(tx)}`));
    expect(await end(shop.transact(failing))).toBe('2');
    expect(await end(shop.transact((tx) => tx.check('items', key, () => false)))).toBe(
      'check-failed',
    );
  });

  test('says what is missing for two items', async () => {
    const { shop, end } = open(undefined, refusing);
    const both = (tx: Transaction) => [increment(tx), tx.put('items', { id: 'b' })];
    expect(await end(shop.transact(both))).toBe('native-unsupported');
  });
});
