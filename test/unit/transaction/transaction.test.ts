import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../lib/index.ts';
import type { Interceptor } from '../../../lib/testing/index.ts';
import { ExactNumber, type PlainItem, type Transaction } from '../../../lib/transaction/index.ts';
import {
  busy,
  busyWith,
  endingOf,
  interrupted,
  keyOf,
  lost,
  TransactionStage,
  unsupported,
} from '../../support/features/transactions.ts';
import { allowWarning, captureWarnings } from '../../support/stage/warnings.ts';
import { key, open } from './shop.ts';

const put = (tx: Transaction) => tx.put('items', { id: 'a', value: 1 });

describe('the function of a transaction', () => {
  test.each<[string, (tx: Transaction) => Promise<unknown> | unknown, PlainItem | undefined]>([
    ['a put', (tx) => tx.put('items', { ...key, size: 2 }), { ...key, size: 2 }],
    ['a delete', (tx) => tx.delete('items', key), undefined],
    [
      'an update',
      (tx) => tx.update('items', key, { set: { size: 2 }, remove: ['color'] }),
      { ...key, value: 1, size: 2 },
    ],
    [
      'several writes',
      async (tx) => {
        tx.delete('items', key);
        await tx.insert('items', { ...key, size: 1 });
        tx.update('items', key, { set: { value: 3 }, remove: ['size'] });
      },
      { ...key, value: 3 },
    ],
  ])('reads its own writes, and commits the same: %s', async (_, work, expected) => {
    const shop = new TransactionStage().client();
    await shop.transact((tx) => tx.put('items', { ...key, value: 1, color: 'red' }));
    const { value } = await shop.transact(async (tx) => {
      await work(tx);
      return tx.get('items', key);
    });
    expect([value, ...(await shop.read([['items', key]]))]).toEqual([expected, expected]);
  });

  test('reads every type of value as it was written', async () => {
    const shop = new TransactionStage().client();
    const item = {
      ...key,
      many: new Set(['x', 'y']),
      numbers: new Set([1, 2n ** 70n]),
      precise: new ExactNumber('0.12345678901234567890123456789012345678'),
      bytes: new Uint8Array([0, 255]),
      nested: { list: [null, true, { deep: 'yes' }] },
    };
    await shop.transact((tx) => tx.put('items', item));
    expect(await shop.read([['items', key]])).toEqual([item]);
  });

  test('cannot use the transaction after it has returned', async () => {
    allowWarning('HOLDFAST_LATE_CALL');
    let late: Transaction | undefined;
    await new TransactionStage().client().transact((tx) => {
      late = tx;
    });
    expect(() => late?.put('items', key)).toThrow('has returned');
  });

  test('has its onCommit callback called once, after the commit', async () => {
    const stage = new TransactionStage();
    const called: number[] = [];
    let attempts = 0;
    const network: Interceptor = async ({ operation }, serve) => {
      return operation === 'transactWrite' && attempts === 1 ? busy : serve();
    };
    const work = stage.client(network).transact((tx) => {
      attempts += 1;
      const attempt = attempts;
      tx.onCommit(() => called.push(attempt));
      put(tx);
    });
    await stage.clock.run(work);
    expect(called).toEqual([2]);
  });

  test('fails if it inserts an existing item, whatever it throws later', async () => {
    const stage = new TransactionStage();
    const shop = stage.client();
    await shop.transact(put);
    const insert = (tx: Transaction) => tx.insert('items', key);
    expect(await stage.clock.run(endingOf(shop.transact(insert)))).toBe('check-failed');
    const throwing = async (tx: Transaction) => {
      await insert(tx);
      throw new Error('later');
    };
    expect(await stage.clock.run(endingOf(shop.transact(throwing)))).toBe('check-failed');
  });
});

describe('a transaction under a key', () => {
  test('takes effect once, and each call returns what it returned', async () => {
    const stage = new TransactionStage();
    const order = () =>
      stage.client().transact(
        async (tx) => {
          const item = await tx.get('items', key);
          tx.put('items', { ...key, value: Number(item?.value ?? 0) + 1 });
          return { number: 7 };
        },
        { key: 'request' },
      );
    const all = await stage.clock.run(Promise.all([order(), order(), order()]));
    expect(all.map(({ value }) => value)).toEqual(Array(3).fill({ number: 7 }));
    expect(all.filter(({ isReplay }) => isReplay)).toHaveLength(2);
    expect(stage.storedValue('a')).toBe('1');
  });

  test('can run again after an error', async () => {
    const stage = new TransactionStage();
    const fail = () => {
      throw new Error('sold out');
    };
    expect(await endingOf(stage.client().transact(fail, { key: 'k' }))).toBe('sold out');
    expect(await stage.client().transact(put, { key: 'k' })).toMatchObject({ isReplay: false });
  });
});

describe('the outcome of a transaction', () => {
  test('can be looked up by its key for a day', async () => {
    const shop = new TransactionStage().client();
    const { id } = await shop.transact(() => 7, { key: 'k' });
    expect(await shop.outcome('k')).toEqual({ value: 7, id, attempts: 1, isReplay: true });
  });

  test('stops what was sent: late requests have no effect after it was looked up', async () => {
    const stage = new TransactionStage();
    let arrive = async (): Promise<unknown> => undefined;
    const dies: Interceptor = ({ operation }, serve) => {
      if (operation !== 'transactWrite') return serve();
      arrive = serve;
      return new Promise(() => {});
    };
    // Twice, because the second request replaces the closed marker of the first.
    for (const _ of [1, 2]) {
      void stage.client(dies).transact(put, { key: 'k' });
      await stage.clock.settle();
      expect(await stage.client().outcome('k')).toBeUndefined();
      await arrive();
      expect(stage.storedValue('a')).toBeUndefined();
    }
  });

  test.each([
    { call: 'is still running', isAborted: false, stored: '1' },
    { call: 'has thrown', isAborted: true, stored: undefined },
  ])('was not found: if its call $call, the item gets $stored', async ({ isAborted, stored }) => {
    const stage = new TransactionStage();
    const stop = new AbortController();
    let resume = () => {};
    const body = interrupted(
      () => new Promise<void>((resolve) => (resume = resolve)),
      async (tx, pause) => {
        put(tx);
        await pause();
      },
    );
    const call = endingOf(stage.client().transact(body, { key: 'k', signal: stop.signal }));
    await stage.clock.settle();
    if (isAborted) {
      stop.abort(new Error('aborted'));
      expect(await stage.clock.run(call)).toBe('aborted');
    }
    expect(await stage.client().outcome('k')).toBeUndefined();
    resume();
    const ending = await stage.clock.run(call);
    await stage.clock.advance(60_000);
    // The first commit was refused, so the function has run again.
    if (!isAborted) expect(ending).toMatchObject({ attempts: 2, isReplay: false });
    expect(stage.storedValue('a')).toBe(stored);
    expect((await stage.client().outcome('k')) === undefined).toBe(isAborted);
  });

  test('can be looked up after the table did not respond', async () => {
    const stage = new TransactionStage();
    const silent: Interceptor = async (_, serve) => {
      await serve();
      return lost;
    };
    const work = stage.client(silent).transact(put);
    const error = await stage.clock.run(work.catch((reason: unknown) => reason));
    expect(error).toMatchObject({ code: 'outcome-unknown', key: expect.any(String) });
    const { key: name = '' } = error as { key?: string };
    expect(await stage.client().outcome(name)).toMatchObject({ id: name });
  });
});

describe('a transaction that DynamoDB would refuse', () => {
  const many = (count: number) => Array.from({ length: count }, (_, index) => `${index}`);
  const wide = Object.fromEntries(many(500).map((name) => [`attribute-${name}`, 1]));

  test.each<[string, (tx: Transaction) => void, RegExp]>([
    [
      'too many items',
      (tx) => {
        for (const id of many(120)) tx.put('items', { id });
      },
      /120, at most 99: split/,
    ],
    [
      'an item that is too large',
      (tx) => tx.put('items', { id: 'a', text: 'x'.repeat(410_000) }),
      /410,0\d\d, at most 409,600: /,
    ],
    [
      'too much in all',
      (tx) => {
        for (const id of many(11)) tx.put('items', { id, text: 'x'.repeat(400_000) });
      },
      /4,40\d,\d{3}, at most 4,194,304: split/,
    ],
    [
      'too many attributes of an item that was not read',
      (tx) => tx.update('items', key, { set: wide }),
      /at most 4,096: read the item first/,
    ],
  ])('fails with the reason before anything is sent: %s', async (_, body, reason) => {
    const stage = new TransactionStage();
    await expect(stage.client().transact(body)).rejects.toThrow(reason);
    expect(stage.ledger.bill().requests).toBe(0);
  });

  test('may have any number of attributes if it has read the item', async () => {
    allowWarning('HOLDFAST_VALUES_NOT_COMPARED');
    const shop = new TransactionStage().client();
    await shop.transact(put);
    await shop.transact(async (tx) => {
      await tx.get('items', key);
      tx.update('items', key, { set: wide });
    });
    expect(await shop.read([['items', key]])).toEqual([{ ...key, value: 1, ...wide }]);
  });

  test("fails with the service's reason otherwise", async () => {
    const stage = new TransactionStage();
    const statement = { kind: 'delete', table: 'items', key: { wrong: { S: 'a' } } } as const;
    await expect(stage.client().transact((tx) => tx.add(statement))).rejects.toThrow(
      /DynamoDB refused the transaction: ValidationException/,
    );
  });

  test('includes all but single updates on a table without transactions', async () => {
    const stage = new TransactionStage();
    stage.write({ ...keyOf('a'), value: { N: '1' } });
    const shop = stage.client(async ({ operation }, serve) => {
      return operation.startsWith('transact') ? unsupported : serve();
    });
    await expect(shop.transact(put)).rejects.toThrow(/holdfast\/local/);
    await shop.transact(async (tx) => {
      await tx.get('items', key);
      tx.update('items', key, { set: { value: 2 } });
    });
    expect(stage.storedValue('a')).toBe('2');
  });
});

describe('a transaction with contention', () => {
  const always: Interceptor = async (request, serve) => {
    return request.operation === 'transactWrite' ? busyWith(request) : serve();
  };

  test('gives up after its maximum number of attempts', async () => {
    const stage = new TransactionStage();
    const work = stage.client(always).transact(put, { maxAttempts: 3 });
    await expect(stage.clock.run(work)).rejects.toThrow(
      '3 attempts, the last time at items {"id":"a"}',
    );
  });

  test('waits less and less between attempts', async () => {
    const stage = new TransactionStage();
    Object.assign(stage.random, { fraction: () => 1 });
    const starts: number[] = [];
    const body = (tx: Transaction) => {
      starts.push(stage.clock.monotonicMs());
      put(tx);
    };
    const work = stage.client(always).transact(body, { maxAttempts: 12 });
    await stage.clock.run(endingOf(work));
    const pauses = starts.slice(1).map((start, index) => start - (starts[index] ?? 0));
    // Without the time for three copies of each request.
    expect(pauses.map((pause) => Math.round(pause - 30))).toEqual([
      400, 200, 133, 100, 80, 67, 57, 50, 50, 50, 50,
    ]);
  });

  test.each([
    ['its time is up', { timeoutMs: 1_000 }, 'transaction-timeout'],
    ['its caller gives up', { signal: AbortSignal.abort(new Error('enough')) }, 'enough'],
  ])('ends when %s', async (_, options, code) => {
    const stage = new TransactionStage();
    const work = stage.client(always).transact(put, options);
    expect(await stage.clock.run(endingOf(work))).toBe(code);
  });

  test('ends after its timeout, whatever its function waits for', async () => {
    const stage = new TransactionStage();
    const work = stage.client().transact(() => new Promise(() => {}), { timeoutMs: 1_000 });
    expect(await stage.clock.run(endingOf(work))).toBe('transaction-timeout');
  });

  test('can finish while the instance closes, like work under a hold', async () => {
    const stage = new TransactionStage();
    const holdfast = stage.holdfast();
    let isBusy = true;
    const network: Interceptor = (request, serve) => (isBusy ? always(request, serve) : serve());
    const shop = stage.client(network, holdfast);
    const work = shop.transact(put);
    const hopeless = endingOf(stage.client(always, holdfast).transact(put));
    await stage.clock.advance(1_000);
    const closing = holdfast.close();
    isBusy = false;
    expect(await stage.clock.run(work)).toMatchObject({ isReplay: false });
    await stage.clock.run(closing);
    expect(await hopeless).toBe('closed');
    expect(await endingOf(shop.transact(put))).toBe('closed');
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

test('an item may be typed by an interface, and be written back whole', async () => {
  interface Stock {
    id: string;
    value: number;
    note?: string | undefined;
  }
  const shop = new TransactionStage().client();
  const stock: Stock = { ...key, value: 3, note: undefined };
  await shop.transact((tx) => tx.put('items', stock));
  await shop.transact(async (tx) => {
    const item = await tx.get<Stock>('items', key);
    if (item) tx.update('items', item, { set: { ...item, value: item.value - 1 } });
  });
  expect(await shop.read([['items', key]])).toStrictEqual([{ ...key, value: 2 }]);
  const update = (set: object) => shop.transact((tx) => tx.update('items', key, { set }));
  await expect(update({ id: 'b' })).rejects.toThrow('set.id: expected an unchanged key');
  await expect(update(new Map([['value', 1]]))).rejects.toThrow(/^set: .*instance of Map/);
});

test('onCommit is awaited, and its errors are reported apart from the result', async () => {
  const warnings = captureWarnings();
  const stage = new TransactionStage();
  const error = new Error('the mail server is down');
  const sent: string[] = [];
  const work = stage.client().transact((tx) => {
    tx.put('items', key);
    tx.onCommit(() => Promise.reject(error));
    tx.onCommit(() => sleep(stage.clock, 50).then(() => sent.push('receipt')));
  });
  expect(await stage.clock.run(work)).toMatchObject({ onCommitErrors: [error] });
  expect(sent).toEqual(['receipt']);
  expect(warnings).toEqual([expect.stringContaining(error.message)]);
});
