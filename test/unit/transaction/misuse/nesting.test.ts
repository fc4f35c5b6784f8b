import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { sleep } from '../../../../lib/core/util/clock.ts';
import {
  type Transaction,
  type Transactions,
  typedTable,
} from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { endingOf, interrupted } from '../../../support/features/transactions.ts';
import { increment, key, open } from '../shop.ts';

type Body = (tx: Transaction) => unknown;

const takeFee: Body = (tx) =>
  tx.update('items', { id: 'fees' }, { add: { value: 3 }, mustExist: false });
const INDEPENDENT = { key: 'fee/1', independent: true };

describe('a transaction inside a callback', () => {
  guarantee(
    'throws and commits nothing if the callback awaits it, and the callback may catch that',
    {
      without: {
        'nested-transaction-commits': 'innerWritesNothing',
      },
    },
    async (library) => {
      const { stage, shop } = open(library);
      const messages: string[] = [];
      const note = (error: Error) => void messages.push(error.message);
      const checkout = async (tx: Transaction) => {
        await shop.transact(takeFee).catch(note);
        await increment(tx);
      };
      await stage.run(shop.transact(checkout).catch(note));
      await stage.advance(5_000);
      return {
        innerWritesNothing: stage.storedValue('fees') === undefined,
        outerCommits: stage.storedValue('a') === '2',
        saysWhatToDo: messages.filter((each) => each.includes('pass `tx`')).length === 1,
      };
    },
  );

  describe.each<[string, (shop: Transactions) => Promise<unknown>]>([
    ['with a key', (shop) => shop.transact(takeFee, { key: 'fee/1' })],
    ['in a group commit', (shop) => shop.transactAllSettled([1], takeFee, { key: String })],
  ])('%s', (_, helper) => {
    guarantee(
      'commits nothing if the callback awaits it, and names the option',
      { without: 'key-exempts-nested-transaction' },
      async (library) => {
        const { stage, shop } = open(library);
        const ending = await stage.run(shop.transact(() => helper(shop)).then(() => '', String));
        await stage.advance(5_000);
        if (stage.storedValue('fees') !== undefined) return false;
        return ending.includes('`independent: true`');
      },
    );

    test('commits afterward if the callback does not await it', async () => {
      const { stage, shop, end } = open();
      const started: Promise<unknown>[] = [];
      await end(shop.transact(() => started.push(helper(shop))).then(() => Promise.all(started)));
      expect(stage.storedValue('fees')).toBe('3');
    });

    test('commits at once through another instance', async () => {
      const { stage, shop, end } = open();
      await end(shop.transact(() => helper(stage.client())));
      expect(stage.storedValue('fees')).toBe('3');
    });
  });

  test.each([
    [{ independent: true }, 'key'],
    [{ key: 'fee/1', independent: 'no' }, 'independent'],
  ])('is refused with %j', async (options, argument) => {
    const call = open().shop.transact(takeFee, options as never);
    await expect(call).rejects.toMatchObject({ code: 'invalid-argument', argument });
  });

  test('is refused after a second, also inside the predicate of a check', async () => {
    const { stage, shop, end } = open();
    const isPaid = () => shop.transact(takeFee).then(() => true);
    expect(await end(shop.transact((tx) => tx.check('items', key, isPaid)))).toBe(
      'invalid-argument',
    );
    expect(stage.clock.monotonicMs()).toBeGreaterThanOrEqual(1_000);
    expect(stage.clock.monotonicMs()).toBeLessThan(1_300);
  });

  test('does not commit when the outer call has timed out while awaiting it', async () => {
    const { stage, shop, end } = open();
    const caller = new AbortController();
    stage.clock.startTimer(300, () => caller.abort(new Error('too late')));
    const { signal } = caller;
    expect(await end(shop.transact(() => shop.transact(takeFee), { signal }))).toBe('too late');
    await stage.advance(5_000);
    expect(stage.storedValue('fees')).toBeUndefined();
  });

  guarantee(
    'that is not awaited commits afterward, however long the reads of the callback take',
    { without: 'slow-reads-count-as-nesting' },
    async (library) => {
      const { stage, shop, end } = open(library);
      stage.travelMs = 400;
      let fee: Promise<unknown> = Promise.resolve();
      const checkout = async (tx: Transaction) => {
        fee = endingOf(shop.transact(takeFee));
        for (const id of 'abc') await tx.get('items', { id });
        expect(stage.storedValue('fees')).toBeUndefined();
      };
      await end(shop.transact(checkout).finally(() => fee));
      return stage.storedValue('fees') === '3';
    },
  );

  test("commits afterward, however long another of Holdfast's calls takes", async () => {
    const { stage, shop, end } = open();
    stage.travelMs = 400;
    let fee: Promise<unknown> = Promise.resolve();
    const checkout = async () => {
      fee = endingOf(shop.transact(takeFee));
      for (const id of 'abc') await shop.read([['items', { id }]]);
    };
    await end(shop.transact(checkout).finally(() => fee));
    expect(stage.storedValue('fees')).toBe('3');
  });

  test('obeys its own signal while it waits', async () => {
    const { stage, shop, end } = open();
    const caller = new AbortController();
    stage.clock.startTimer(300, () => caller.abort(new Error('too late')));
    const checkout = () => endingOf(shop.transact(takeFee, { signal: caller.signal }));
    expect(await end(shop.transact(checkout))).toMatchObject({ value: 'too late' });
  });

  test.each<[string, (shop: Transactions) => Body]>([
    ['that is independent', (shop) => () => shop.transact(takeFee, INDEPENDENT)],
    [
      'in an independent group commit',
      (shop) => () => shop.transactAllSettled([1], takeFee, { key: String, independent: true }),
    ],
    ['in onCommit', (shop) => (tx) => tx.onCommit(() => shop.transact(takeFee))],
  ])('%s does not wait', async (_, bodyOf) => {
    const { stage, shop, end } = open();
    await end(shop.transact(bodyOf(shop)));
    expect([stage.storedValue('fees'), stage.clock.monotonicMs() < 100]).toEqual(['3', true]);
  });

  test('is not nested if it starts after the call of a hung callback has ended', async () => {
    const { stage, shop, end } = open();
    const hang = () => {
      void sleep(stage.clock, 10_000).then(() => shop.transact(takeFee));
      return new Promise(() => {});
    };
    expect(await end(shop.transact(hang, { timeoutMs: 1_000 }))).toBe('transaction-timeout');
    await stage.advance(10_000);
    expect(stage.storedValue('fees')).toBe('3');
  });
});

describe('a read() inside a callback', () => {
  guarantee(
    'lets no balance be spent twice',
    { without: 'nested-read-is-trusted' },
    async (library) => {
      const { shop, end } = open(library);
      const spend = async (tx: Transaction) => {
        const [account] = await shop.read([['items', key]]);
        if (account?.value !== 1) throw new Error('overdrawn');
        tx.update('items', key, { set: { value: 0 } });
      };
      const endings = await end(Promise.allSettled([shop.transact(spend), shop.transact(spend)]));
      return (endings as PromiseSettledResult<unknown>[]).some(
        ({ status }) => status === 'rejected',
      );
    },
  );

  /** Checks the balance with `read()`, as a helper would, and then debits it through `tx`. */
  const spendFrom =
    (shop: ReturnType<typeof open>['shop']) =>
    async (tx: Transaction, between: () => unknown = () => {}) => {
      const [account] = await shop.read([['items', key]]);
      if (account?.value !== 1) return;
      await between();
      const item = await tx.get('items', key);
      tx.update('items', key, { set: { value: Number(item?.value) - 1 } });
    };

  guarantee(
    'is checked by the commit if tx.get follows it',
    { without: 'get-is-newer-than-nested-read' },
    async (library) => {
      const { stage, shop } = open(library);
      const spend = spendFrom(shop);
      const rival = () => shop.transact((tx) => spend(tx));
      await stage.run(shop.transact(interrupted(rival, spend)));
      return stage.storedValue('a') === '0';
    },
  );

  guarantee(
    'sees the earlier inputs of a group commit',
    { without: 'nested-read-misses-earlier-input' },
    async (library) => {
      const { stage, shop } = open(library);
      const spend = spendFrom(shop);
      await stage.run(shop.transactAllSettled(['x', 'y', 'z'], (tx) => spend(tx), { key: String }));
      return stage.storedValue('a') === '0';
    },
  );

  test("of another account's table doesn't answer tx.get", async () => {
    const [source, target] = [open(), open()];
    source.stage.remove('a');
    const other = source.stage.client();
    const copy = async (tx: Transaction) => {
      await other.read([['items', key]]);
      return (await tx.get('items', key))?.value;
    };
    expect(await target.stage.client().transact(copy, { maxAttempts: 1 })).toMatchObject({
      value: 1,
    });
  });

  test('of another instance on the same table is checked too', async () => {
    const { stage, shop } = open();
    const spend = spendFrom(stage.client());
    await stage.run(shop.transact(interrupted(() => shop.transact((tx) => spend(tx)), spend)));
    expect(stage.storedValue('a')).toBe('0');
  });

  const schema = z.object({ id: z.string(), value: z.number() });
  const checked = typedTable('items', { schema }).keyedBy('id');

  test.each<[string, string, Body]>([
    ['a put', 'invalid-argument', (tx) => tx.put('items', key)],
    ['an add', 'invalid-argument', (tx) => tx.update('items', key, { add: { value: 1 } })],
    ['a delete', 'invalid-argument', (tx) => tx.delete('items', key)],
    [
      'a statement',
      'invalid-argument',
      (tx) => tx.add({ Delete: { TableName: 'items', Key: key } }),
    ],
    [
      'an update by a schema',
      'invalid-argument',
      (tx) => checked.update(tx, key, { set: { value: 0 } }),
    ],
    ['a put and a get', 'invalid-argument', (tx) => [tx.put('items', key), tx.get('items', key)]],
    ['a get and an update', 'committed', increment],
    ['an insert', 'committed', (tx) => tx.insert('items', { id: 'b' })],
    ['a write of another item', 'committed', takeFee],
  ])('followed by %s: %s', async (_, ending, write) => {
    const { shop, end } = open();
    const body = async (tx: Transaction) => {
      await shop.read([
        ['items', key],
        ['items', { id: 'b' }],
      ]);
      await write(tx);
    };
    expect(await end(shop.transact(body).then(() => 'committed'))).toBe(ending);
  });

  test('is not covered by the tx.get of another input of a group commit', async () => {
    const { shop, end } = open();
    const body = async (tx: Transaction, way: string) => {
      if (way === 'get') return void (await increment(tx));
      await shop.read([['items', key]]);
      tx.put('items', key);
    };
    expect(
      await end(shop.transactAllSettled(['get', 'read'], body, { key: String })),
    ).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'invalid-argument' } }]);
  });
});
