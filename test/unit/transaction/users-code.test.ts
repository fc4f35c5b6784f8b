import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import { names, sequence } from '../../../lib/naming/index.ts';
import { ExactNumber, type Transaction } from '../../../lib/transaction/index.ts';
import { decodeResult, encodeResult } from '../../../lib/transaction/result.ts';
import {
  busyWith,
  endingOf,
  interrupted,
  keyOf,
  TransactionStage,
} from '../../support/features/transactions.ts';
import { propertySeed } from '../../support/runner/seed.ts';
import { allowWarning, captureWarnings } from '../../support/stage/warnings.ts';

const key = { id: 'a' };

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

describe('the result under a key', () => {
  test('is the same for every call, with plain JSON beside it', async () => {
    const shop = new TransactionStage().client();
    const result = [
      new Set(['x']),
      new Date(0),
      Buffer.from('x'),
      new Uint8Array(1),
      new ExactNumber('0.1'),
      new URL('https://example.com'),
      ['Set', []],
    ];
    await shop.transact(() => result, { key: 'k' });
    expect((await shop.transact(() => 0, { key: 'k' })).value).toStrictEqual(result);
    expect(encodeResult([new Date(0)]).json).toBe('["1970-01-01T00:00:00.000Z"]');
    expect(encodeResult({ a: [1] })).toEqual({ json: '{"a":[1]}', exact: undefined });
  });

  test('may be any data', () => {
    const data = fc.anything({
      withDate: true,
      withMap: true,
      withSet: true,
      withSparseArray: true,
    });
    const survives = (value: unknown) =>
      void expect(decodeResult(encodeResult(value))).toEqual(value);
    fc.assert(fc.property(data, survives), { seed: propertySeed(31), numRuns: 300 });
  });

  test('may be an entity, whose data a repeated call returns', async () => {
    const warnings = captureWarnings();
    class Order {
      readonly at = new Date(0);
      year = 1970;
      postpone(): void {
        this.year += 1;
      }
    }
    const user = { name: 'Zoë', password: 'secret', toJSON: () => ({ name: 'Zoë' }) };
    const shop = new TransactionStage().client();
    const call = async () => (await shop.transact(() => [new Order(), user], { key: 'k' })).value;
    expect((await call())[0]).toBeInstanceOf(Order);
    expect(await call()).toStrictEqual([{ at: new Date(0), year: 1970 }, { name: 'Zoë' }]);
    expect(warnings[0]).toContain('an instance of Order');
  });

  test('may be a bigint if the program has taught JSON about those', () => {
    Reflect.set(BigInt.prototype, 'toJSON', () => 'big');
    try {
      expect(decodeResult(encodeResult([2n ** 70n]))).toEqual([2n ** 70n]);
    } finally {
      Reflect.deleteProperty(BigInt.prototype, 'toJSON');
    }
  });

  test('is refused before the commit if it would lose data', async () => {
    const shop = new TransactionStage().client();
    const body = (tx: Transaction) => {
      tx.put('items', key);
      return { link: /example/ };
    };
    await expect(shop.transact(body, { key: 'k' })).rejects.toThrow(/^result.link: .* of RegExp/);
    expect(() => encodeResult({ id: 1n })).toThrow(/^result.id: .* of type bigint/);
    expect(await shop.read([['items', key]])).toEqual([undefined]);
  });
});

describe('an added element of TransactItems', () => {
  const set = (from: unknown, to: number) => ({
    Update: {
      TableName: 'items',
      Key: key,
      UpdateExpression: 'SET #value = :to',
      ConditionExpression: 'attribute_not_exists(id) OR #value = :from',
      ExpressionAttributeNames: { '#value': 'value' },
      ExpressionAttributeValues: { ':from': from, ':to': to },
    },
  });

  test('fails the transaction if its condition is false, unless a read was outdated', async () => {
    allowWarning('HOLDFAST_NESTED_TRANSACTION');
    const stage = new TransactionStage();
    const shop = stage.client();
    await shop.transact((tx) => tx.put('items', { ...key, value: 1 }));
    expect(await endingOf(shop.transact((tx) => tx.add(set(7, 8))))).toBe('check-failed');
    const between = () => shop.transact((tx) => tx.add(set(1, 10)));
    const body = interrupted(between, async (tx, pause) => {
      const value = (await tx.get('items', key))?.value;
      await pause();
      tx.add(set(value, Number(value) + 1));
    });
    await stage.clock.run(shop.transact(body));
    expect(stage.storedValue('a')).toBe('11');
  });

  test.each([
    [{}, 'exactly one of Put, Update'],
    [{ Delete: { TableName: 'items' } }, 'Delete.Key: '],
    [set(new Date(), 1), 'Update.ExpressionAttributeValues.:from: '],
  ])('is refused if it is malformed: %#', async (element, message) => {
    await expect(new TransactionStage().client().transact((tx) => tx.add(element))).rejects.toThrow(
      message,
    );
  });
});

test('a rename happens completely or not at all', async () => {
  const stage = new TransactionStage();
  const users = names(stage.holdfast(), 'users');
  await users.claim('zoe', { owner: '1' });
  await users.claim('max', { owner: '2' });
  const rename = (from: string, to: string) =>
    stage.client().transact(async (tx) => {
      const isReleased = await tx.releaseName(users, from, { owner: '1' });
      if (isReleased) await tx.claim(users, to, { owner: '1' });
      return isReleased;
    });
  const listed = async () => (await users.list()).map(({ name }) => name);
  expect(await endingOf(rename('zoe', 'max'))).toBe('name-taken');
  expect(await rename('max', 'moe')).toMatchObject({ value: false });
  await rename('zoe', 'Zoe');
  expect(await listed()).toEqual(['max', 'Zoe']);
  await rename('zoe', 'ada');
  expect(await listed()).toEqual(['ada', 'max']);
});

test('numbers without gaps respect the start of their sequence', async () => {
  const stage = new TransactionStage();
  const taken: number[] = [];
  for (const start of [100, 100, 500]) {
    const invoices = sequence(stage.holdfast(), 'invoices', { start });
    taken.push((await stage.client().transact((tx) => tx.next(invoices))).value);
  }
  expect(taken).toEqual([100, 101, 500]);
});

test('no part of an item is dropped silently', async () => {
  const warnings = captureWarnings();
  class Account {
    readonly id = 'a';
    readonly #balance = 7;
    covers(sum: number): boolean {
      return sum <= this.#balance;
    }
  }
  const put = (item: object) =>
    new TransactionStage().client().transact((tx) => tx.put('items', item));
  await expect(put({ ...key, _v: 3 })).rejects.toThrow(/^item._v: /);
  await put(new Account());
  expect(warnings).toEqual([expect.stringContaining('Account: its private fields')]);
});

test("without Holdfast's own table, only a one-item update works, with a warning", async () => {
  const warnings = captureWarnings();
  const stage = new TransactionStage();
  const { engine, clock, library } = stage;
  const shop = stage.client(undefined, new library.Holdfast({ engine, clock, table: 'missing' }));
  stage.write(keyOf('a'));
  await shop.transact(async (tx) => tx.put('items', { ...(await tx.get('items', key)), value: 1 }));
  expect(await endingOf(shop.transact((tx) => tx.put('items', key)))).toBe('table-missing');
  expect(stage.storedValue('a')).toBe('1');
  expect(warnings).toEqual([expect.stringContaining("table 'missing'")]);
});
