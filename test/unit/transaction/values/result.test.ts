import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decodeResult, encodeResult } from '../../../../lib/core/table/result.ts';
import { ExactNumber, type Transaction } from '../../../../lib/transaction/index.ts';
import { TransactionStage } from '../../../support/features/transactions.ts';
import { propertySeed } from '../../../support/runner/seed.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';
import { key } from '../shop.ts';

describe('the result under a key', () => {
  test('is the same for every call, and has one stored form', async () => {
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
    expect(encodeResult([new Date(0)])).toEqual({ exact: '["Array",[["Date","0"]]]' });
    expect(encodeResult({ a: [1] })).toEqual({ json: '{"a":[1]}' });
  });

  test('may be any data', async () => {
    const data = fc.anything({
      withDate: true,
      withMap: true,
      withSet: true,
      withSparseArray: true,
    });
    const survives = (value: unknown) =>
      void expect(decodeResult(encodeResult(value))).toEqual(value);
    await fc.assert(fc.property(data, survives), { seed: propertySeed(31), numRuns: 300 });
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

  test.each([409_550, 1_000_000])('is named if its %i bytes are too many', async (length) => {
    const stage = new TransactionStage();
    const shop = stage.client();
    const body = (tx: Transaction) => {
      tx.put('items', key);
      return 'x'.repeat(length);
    };
    const reason = {
      code: 'transaction-too-large',
      message: expect.stringContaining("the callback's result"),
    };
    await expect(stage.run(shop.transact(body, { key: 'k' }))).rejects.toMatchObject(reason);
    const group = shop.transactAllSettled([1], body, { key: String });
    expect(await stage.run(group)).toMatchObject([{ reason }]);
    expect(stage.tables.itemsOf('items')).toEqual([]);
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
