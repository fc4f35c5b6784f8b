import { expect } from 'vitest';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { DAY_MS, fail, feature, invoke, outcomeOf, TABLES } from '../feature.ts';

const OPTIONS = { tables: TABLES };
const EXACT = { at: new Date(1e12), tags: new Set(['a']) };

async function count(tx: Transaction): Promise<{ n: number }> {
  const n = Number((await tx.get('orders', { id: 'counter' }))?.n ?? 0) + 1;
  tx.put('orders', { id: 'counter', n });
  return { n };
}

export const TRANSACTIONS = {
  'transactions with and without a key': feature({
    async write({ library, start }) {
      const shop = library.transactions(start('shop').holdfast, OPTIONS);
      await shop.transact(count, { key: 'count/1' });
      await shop.transact(count);
    },
    async open({ library, holdfast }) {
      const shop = library.transactions(holdfast, OPTIONS);
      expect(await shop.outcome('count/1')).toMatchObject({ value: { n: 1 } });
      const replay = await shop.transact(count, { key: 'count/1' });
      expect(replay).toMatchObject({ isReplay: true, value: { n: 1 } });
      const commits = await Promise.all([shop.transact(count), shop.transact(count)]);
      expect(commits.map(({ value }) => value.n).sort()).toEqual([3, 4]);
    },
  }),

  'a key with a result that is no JSON': feature({
    async write({ library, start }) {
      const order = (tx: Transaction) => {
        tx.put('orders', { id: 'exact' });
        return EXACT;
      };
      await library
        .transactions(start('exact').holdfast, OPTIONS)
        .transact(order, { key: 'order/7' });
    },
    async open({ library, holdfast }) {
      const replay = await library
        .transactions(holdfast, OPTIONS)
        .transact(fail, { key: 'order/7' });
      expect(replay.value).toEqual(EXACT);
    },
  }),

  'a key with a fingerprint': feature({
    async write({ library, start }) {
      const shop = library.transactions(start('debiting').holdfast, OPTIONS);
      const options = { key: 'debit/7', fingerprint: { cents: 5 } };
      await shop.transact((tx) => tx.put('orders', { id: 'debited' }), options);
    },
    async open({ library, holdfast }) {
      const shop = library.transactions(holdfast, OPTIONS);
      const repeat = (cents: number) =>
        shop.transact(fail, { key: 'debit/7', fingerprint: { cents } });
      expect(await repeat(5)).toMatchObject({ isReplay: true });
      expect(await outcomeOf(repeat(6))).toBe('fingerprint-mismatch');
    },
  }),

  'a key with keepMs': feature({
    async write({ library, start }) {
      const shop = library.transactions(start('keeping').holdfast, OPTIONS);
      const options = { key: 'refund/7', keepMs: 60 * DAY_MS };
      await shop.transact((tx) => tx.put('orders', { id: 'refunded' }), options);
    },
    async open({ library, holdfast, sleep }) {
      await sleep(40 * DAY_MS);
      const shop = library.transactions(holdfast, OPTIONS);
      expect(await shop.transact(fail, { key: 'refund/7' })).toMatchObject({ isReplay: true });
    },
  }),

  "a function's key of a transaction that is only an id": feature({
    async write(writer) {
      const book = (tx: Transaction) => tx.put('orders', { id: 'booked' });
      await invoke(writer, 'book', (it) =>
        writer.library.transactions(it, OPTIONS).transact(book, { key: '4712' }),
      );
    },
    async open(reader) {
      const repeatIn = (name: string) =>
        invoke(reader, name, (it) =>
          reader.library.transactions(it, OPTIONS).transact(fail, { key: '4712' }),
        );
      expect(await repeatIn('book')).toMatchObject({ isReplay: true });
      expect(await outcomeOf(repeatIn('bill'))).toBe('key-ambiguous');
    },
  }),
};
