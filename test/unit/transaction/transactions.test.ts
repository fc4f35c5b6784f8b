import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { busyWith, endingOf, TransactionStage } from '../../support/features/transactions.ts';
import { increment, key, open } from './shop.ts';

test('read() takes no keys, and the same key twice', async () => {
  const { shop, end } = open();
  expect(await end(shop.read([]))).toEqual([]);
  const items = shop.read(['a', 'b', 'a'].map((id) => ['items', { id }]));
  expect(await end(items)).toEqual([{ id: 'a', value: 1 }, undefined, { id: 'a', value: 1 }]);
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

test('a transaction in Lambda gives up before the deadline', async () => {
  const stage = new TransactionStage();
  const holdfast = stage.holdfast();
  const shop = stage.client(
    async (request, serve) => (request.operation === 'transactWrite' ? busyWith(request) : serve()),
    holdfast,
  );
  const handler = holdfast.handler(() => endingOf(shop.transact((tx) => tx.put('items', key))));
  expect(await stage.clock.run(handler({}, { getRemainingTimeInMillis: () => 3_000 }))).toBe(
    'transaction-timeout',
  );
  expect(stage.clock.monotonicMs()).toBeLessThan(3_000);
});

test('a callback that outlasts close() finishes its work, and close() does not wait for it', async () => {
  const stage = new TransactionStage();
  const holdfast = stage.holdfast();
  const shop = stage.client(undefined, holdfast);
  const { config, sequence } = stage.library;
  await stage.run(config(stage.holdfast(), 'fees').publish(3));
  const paying = holdfast.lock('pay').using(async () => {
    await shop.transact(
      async (tx) => {
        await sleep(stage.clock, 15_000);
        tx.put('items', { id: 'a', value: 1 });
      },
      { key: 'pay/1' },
    );
    return [
      (await shop.outcome('pay/1')) !== undefined,
      await sequence(holdfast, 'invoices').next(),
      (await config(holdfast, 'fees').get()).value,
    ];
  });
  await stage.advance(1_000);
  await stage.run(holdfast.close());
  expect(stage.storedValue('a')).toBeUndefined();
  expect(await stage.run(endingOf(shop.transact(() => 1)))).toBe('closed');
  expect(await stage.run(paying)).toEqual([true, 1, 3]);
});
