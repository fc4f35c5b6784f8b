import { describe, expect, test } from 'vitest';
import type { Interceptor } from '../../../../lib/testing/index.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { increment, key, open } from '../shop.ts';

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
