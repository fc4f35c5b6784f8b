import { describe, expect, test } from 'vitest';
import type { Interceptor } from '../../../../lib/testing/index.ts';
import type { Transaction, Transactions } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import {
  busy,
  elsewhere,
  endingOf,
  interrupted,
  keyOf,
  lost,
  statementsOf,
  TransactionStage,
  unsupported,
} from '../../../support/features/transactions.ts';

/** Delays the first commits of a client, which sees conflicts instead. */
function delayed(commits: number): { network: Interceptor; arrive: () => Promise<unknown> } {
  const held: (() => Promise<unknown>)[] = [];
  return {
    network: async ({ operation }, serve) => {
      if (operation !== 'transactWrite' || held.length === commits) return serve();
      held.push(serve);
      return busy;
    },
    arrive: () => Promise.all(held.map((serve) => serve())),
  };
}

async function given(stage: TransactionStage, ...ids: readonly string[]): Promise<void> {
  await stage.client().transact((tx) => {
    for (const id of ids) tx.put('items', { id, value: 100 });
  });
}

async function add(tx: Transaction, id: string, by: number, pause?: () => Promise<void>) {
  // In a copy, only the version shows that `bonus` was added.
  const item = { ...(await tx.get('items', { id })) };
  await pause?.();
  tx.update('items', { id }, { set: { value: Number(item.value) + Number(item.bonus ?? 0) + by } });
}

guarantee(
  'an item that was deleted and created again does not count as unchanged',
  { without: 'transaction-counts-versions' },
  async (library) => {
    const stage = new TransactionStage(library);
    await given(stage, 'a');
    const recreate = async () => {
      await stage.client().transact((tx) => tx.delete('items', { id: 'a' }));
      await stage
        .client()
        .transact((tx) => tx.insert('items', { id: 'a', value: 100, bonus: 400 }));
    };
    const body = interrupted(recreate, (tx, pause) => add(tx, 'a', 1, pause));
    await stage.clock.run(stage.client().transact(body));
    return stage.storedValue('a') === '501';
  },
);

guarantee(
  'a copy of a request that arrives after the end has no effect',
  { without: 'transaction-marker-overwritten' },
  async (library) => {
    const stage = new TransactionStage(library);
    let again = async (): Promise<unknown> => undefined;
    const client = stage.client((_, serve) => {
      again = serve;
      return serve();
    });
    await client.transact((tx) => tx.insert('items', { id: 'order', value: 1 }));
    stage.remove('order');
    // DynamoDB itself ignores a copy for ten minutes, by its request token.
    await stage.clock.advance(14 * 60_000);
    await again();
    return stage.storedValue('order') === undefined;
  },
);

guarantee(
  'only one attempt of a call takes effect',
  { without: { 'transaction-marker-per-attempt': 'firstHasNoEffect' } },
  async (library) => {
    const stage = new TransactionStage(library);
    const { network, arrive } = delayed(3);
    let number = 0;
    const place = (tx: Transaction) => {
      number += 1;
      return tx.insert('items', { id: `order-${number}`, value: number });
    };
    const { attempts } = await stage.clock.run(stage.client(network).transact(place));
    await arrive();
    expect(attempts).toBe(2);
    return {
      firstHasNoEffect: stage.storedValue('order-1') === undefined,
      secondTakesEffect: stage.storedValue('order-2') === '2',
    };
  },
);

guarantee(
  'only one attempt takes effect, even if a later one only updates one item',
  { without: 'transaction-lone-write-without-marker' },
  async (library) => {
    const stage = new TransactionStage(library);
    await given(stage, 'a', 'b', 'c');
    const { network, arrive } = delayed(3);
    let isFirst = true;
    const body = async (tx: Transaction) => {
      const ids = isFirst ? ['a', 'b'] : ['c'];
      isFirst = false;
      for (const id of ids) await add(tx, id, 1);
    };
    await stage.clock.run(stage.client(network).transact(body));
    await arrive();
    return ['a', 'b', 'c'].map((id) => stage.storedValue(id)).join() === '100,100,101';
  },
);

guarantee(
  'nothing takes effect after an error',
  { without: 'transaction-error-before-closing' },
  async (library) => {
    const stage = new TransactionStage(library);
    const { network, arrive } = delayed(3);
    let isOpen = true;
    const order = async (tx: Transaction) => {
      if (!isOpen) throw new Error('sold out');
      isOpen = false;
      await tx.insert('items', { id: 'order', value: 1 });
    };
    const ending = await stage.clock.run(endingOf(stage.client(network).transact(order)));
    await arrive();
    expect(ending).toBe('sold out');
    return stage.storedValue('order') === undefined;
  },
);

guarantee(
  'nothing takes effect after an error with a key, not even requests of dead processes',
  { without: 'transaction-key-left-open' },
  async (library) => {
    const stage = new TransactionStage(library);
    const { network, arrive } = delayed(1);
    const dies: Interceptor = (request, serve) => {
      void network(request, serve);
      return request.operation === 'transactWrite' ? new Promise(() => {}) : serve();
    };
    const order = (tx: Transaction) => tx.insert('items', { id: 'order', value: 1 });
    void stage.client(dies).transact(order, { key: 'k' });
    await stage.clock.settle();
    const fail = () => {
      throw new Error('closed on Sundays');
    };
    expect(await endingOf(stage.client().transact(fail, { key: 'k' }))).toBe('closed on Sundays');
    await arrive();
    return stage.storedValue('order') === undefined;
  },
);

guarantee(
  'outcome() also stops a request that would replace the marker of an earlier error',
  { without: 'transaction-believes-a-closed-marker' },
  async (library) => {
    const stage = new TransactionStage(library);
    const fail = () => Promise.reject(new Error('sold out'));
    expect(await endingOf(stage.client().transact(fail, { key: 'k' }))).toBe('sold out');
    const { network, arrive } = delayed(1);
    const dies: Interceptor = (request, serve) => {
      if (request.operation !== 'transactWrite') return serve();
      void network(request, serve);
      return new Promise(() => {});
    };
    const order = (tx: Transaction) => tx.insert('items', { id: 'order', value: 1 });
    void stage.client(dies).transact(order, { key: 'k' });
    await stage.advance(1);
    expect(await stage.run(stage.client().outcome('k'))).toBeUndefined();
    await arrive();
    return stage.storedValue('order') === undefined;
  },
);

guarantee(
  'results and errors are based on a consistent snapshot of the items',
  { without: { 'transaction-reads-not-validated': 'resultIsConsistent' } },
  async (library) => {
    const stage = new TransactionStage(library);
    await given(stage, 'a', 'b');
    const transfer = () =>
      stage.client().transact(async (tx) => {
        await add(tx, 'a', -10);
        await add(tx, 'b', 10);
      });
    const read = interrupted(transfer, async (tx, pause) => {
      const from = await tx.get('items', { id: 'a' });
      await pause();
      const to = await tx.get('items', { id: 'b' });
      return Number(from?.value) + Number(to?.value);
    });
    const check = async (tx: Transaction) => {
      const total = await read(tx);
      if (total !== 200) throw new Error(`${total}`);
    };
    const { value } = await stage.clock.run(stage.client().transact(read));
    const ending = await stage.clock.run(endingOf(stage.client().transact(check)));
    return { resultIsConsistent: value === 200, errorIsConsistent: typeof ending === 'object' };
  },
);

guarantee(
  'results are based on the latest transaction, even for a single item',
  { without: 'transaction-single-read-believed' },
  async (library) => {
    const stage = new TransactionStage(library);
    await given(stage, 'a');
    let isApplying = true;
    const addTen = elsewhere(() => stage.client().transact((tx) => add(tx, 'a', 10)));
    const client = stage.client(async ({ operation }, serve) => {
      const shown = await serve();
      if (operation !== 'get' || !isApplying) return shown;
      isApplying = false;
      await addTen();
      return shown;
    });
    const read = (tx: Transaction) => tx.get('items', { id: 'a' });
    const { value } = await stage.clock.run(client.transact(read));
    return value?.value === 110;
  },
);

guarantee(
  'the update of a single item counts once if its request arrives twice',
  { without: 'transaction-lone-write-without-marker' },
  async (library) => {
    const stage = new TransactionStage(library);
    await given(stage, 'a');
    let isFirst = true;
    const client = stage.client(async (call, serve) => {
      if (statementsOf(call).length === 0 || !isFirst) return serve();
      isFirst = false;
      await serve();
      await stage.client().transact((tx) => add(tx, 'a', 10));
      return serve();
    });
    await stage.clock.run(client.transact((tx) => add(tx, 'a', 1)));
    return stage.storedValue('a') === '111';
  },
);

guarantee(
  'on a table without transactions, an update with a lost response does not count twice',
  { without: { 'transaction-lost-response-is-refusal': 'countsOnce' } },
  async (library) => {
    const stage = new TransactionStage(library);
    await given(stage, 'a');
    let isFirst = true;
    const client = stage.client(async ({ operation }, serve) => {
      if (operation === 'transactWrite') return unsupported;
      if (operation !== 'write' || !isFirst) return serve();
      isFirst = false;
      await serve();
      await stage.client().transact((tx) => add(tx, 'a', 10));
      return lost;
    });
    const ending = await stage.clock.run(endingOf(client.transact((tx) => add(tx, 'a', 1))));
    return {
      isUnknown: ending === 'outcome-unknown',
      countsOnce: stage.storedValue('a') === '111',
    };
  },
);

for (const cause of ['timeout', 'signal']) {
  guarantee(
    `on a table without transactions, a ${cause} during the write leaves its outcome unknown`,
    { without: 'transaction-lone-write-never-in-doubt' },
    async (library) => {
      const stage = new TransactionStage(library);
      await given(stage, 'a');
      const caller = new AbortController();
      const client = stage.client(async ({ operation }, serve) => {
        if (operation === 'transactWrite') return unsupported;
        if (operation !== 'write') return serve();
        await serve();
        caller.abort();
        return lost;
      });
      const options = cause === 'signal' ? { signal: caller.signal } : { timeoutMs: 1_000 };
      const adding = client.transact((tx) => add(tx, 'a', 1), options);
      const ending = await stage.clock.run(endingOf(adding));
      expect(stage.storedValue('a')).toBe('101');
      return ending === 'outcome-unknown';
    },
  );
}

guarantee(
  'an item that no transaction has written keeps additions by others',
  { without: { 'transaction-unversioned-not-compared': 'keepsAddition' } },
  async (library) => {
    const stage = new TransactionStage(library);
    stage.write({ id: { S: 'a' }, value: { N: '1' } });
    const addCoupon = () => stage.write({ id: { S: 'a' }, value: { N: '1' }, coupon: { S: 'x' } });
    const body = interrupted(addCoupon, async (tx, pause) => {
      const item = await tx.get('items', { id: 'a' });
      await pause();
      tx.put('items', { ...item, id: 'a', value: 2 });
    });
    await stage.clock.run(stage.client().transact(body));
    const [item] = await stage.client().read([['items', { id: 'a' }]]);
    return { keepsAddition: item?.coupon === 'x', isWritten: item?.value === 2 };
  },
);

const DENIED = {
  kind: 'failed',
  failure: { reason: 'access-denied', retryable: false, message: 'not authorized' },
} as const;

/** Lets a role use its own items. On Holdfast's table, it may at most read. */
function roleThatMay(access: 'read' | 'nothing'): Interceptor {
  return async (call, serve) => {
    const isDenied =
      statementsOf(call).some(({ table }) => table !== 'items') ||
      (access === 'nothing' && 'table' in call.request && call.request.table !== 'items');
    return isDenied ? DENIED : serve();
  };
}

guarantee(
  "without access to Holdfast's table, even a single item is not written",
  { without: { 'denied-marker-is-skipped': 'writesNothing' } },
  async (library) => {
    const stage = new TransactionStage(library);
    await given(stage, 'a');
    const debit = stage.client(roleThatMay('nothing')).transact((tx) => add(tx, 'a', -10));
    const ending = await stage.run(endingOf(debit));
    return {
      isDenied: ending === 'access-denied',
      writesNothing: stage.storedValue('a') === '100',
    };
  },
);

describe.each<[string, (shop: Transactions) => Promise<unknown>]>([
  ['no key', (shop) => shop.transact((tx) => add(tx, 'a', -10))],
  ['a key', (shop) => shop.transact((tx) => add(tx, 'a', -10), { key: 'debit/1' })],
  [
    'a group commit',
    async (shop) => {
      const debit = (tx: Transaction) => add(tx, 'a', -10);
      const results = await shop.transactAllSettled([1, 2], debit, { key: String });
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    },
  ],
])('with %s', (_, debit) => {
  const ITEM = { ...keyOf('a'), value: { N: '100' } };

  test.each(['read', 'nothing'] as const)('a role that may %s is told so', async (access) => {
    const stage = new TransactionStage();
    stage.write({ ...ITEM, _v: { S: 'an older version' } });
    const ending = await stage.run(endingOf(debit(stage.client(roleThatMay(access)))));
    expect([ending, stage.storedValue('a')]).toEqual(['access-denied', '100']);
  });

  test("a missing table of Holdfast's is reported, and the item gets no version", async () => {
    const stage = new TransactionStage();
    const { engine, clock, library } = stage;
    const shop = stage.client(undefined, new library.Holdfast({ engine, clock, table: 'missing' }));
    stage.write(ITEM);
    expect(await stage.run(endingOf(debit(shop)))).toBe('table-missing');
    expect(stage.tables.peek({ table: 'items', key: keyOf('a') })).toEqual(ITEM);
  });
});
