import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeItem, encodeArgument, encodeItem } from '../../../../lib/core/table/codec.ts';
import { checkJson } from '../../../../lib/core/table/value.ts';
import { propertySeed } from '../../../support/runner/seed.ts';

const SEEDED = { seed: propertySeed(31), numRuns: 100 };
const roundTrip = (item: unknown) => decodeItem(encodeArgument('item', item));

class Account {
  readonly id = 'a';
  readonly #balance = 7;
  get balance(): number {
    return this.#balance;
  }
}

describe("users' values", () => {
  it('survive a round trip, whatever their names, except one that is refused', async () => {
    const name = fc.oneof(fc.constant('__proto__'), fc.string({ minLength: 1 }));
    const { item } = fc.letrec<{ value: unknown; item: object }>((tie) => ({
      value: fc.oneof(
        { maxDepth: 4 },
        fc.string({ unit: 'binary' }),
        fc.maxSafeInteger(),
        fc.double({ noNaN: true, min: 1e-130, max: 1_000 }),
        fc.double({ noNaN: true, min: -1_000, max: -1e-130 }),
        fc.bigInt({ min: 2n ** 53n, max: 10n ** 38n }),
        fc.constantFrom(true, false, null, undefined).map((optional) => ({ optional })),
        fc.uint8Array(),
        fc.array(fc.string(), { minLength: 1 }).map((members) => new Set(members)),
        fc.array(tie('value')),
        tie('item'),
      ),
      item: fc.dictionary(name, tie('value')),
    }));
    const hasProto = (value: unknown): boolean =>
      typeof value === 'object' &&
      value !== null &&
      (Object.hasOwn(value, '__proto__') || Object.values(value).some(hasProto));
    const survives = (given: object) => {
      if (hasProto(given)) expect(() => roundTrip(given)).toThrow('.__proto__: expected');
      else expect(roundTrip(given)).toEqual(given);
      // Rows that already have such a field are read and written whole.
      expect(decodeItem(encodeItem({ given }))).toEqual({ given });
    };
    await fc.assert(fc.property(item, survives), SEEDED);
  });

  it('are refused with their path and type, wherever they hide', async () => {
    const bad = fc.constantFrom<[unknown, string]>(
      [new Date(0), 'an instance of Date'],
      [new Map([[1, 2]]), 'an instance of Map'],
      [new Account(), 'an instance of Account'],
      [() => 1, 'a value of type function'],
      [Number.NaN, 'NaN'],
    );
    const paths = fc.array(fc.stringMatching(/^[a-z]+$/), { minLength: 1, maxLength: 6 });
    const isRefused = ([value, type]: [unknown, string], path: string[]) => {
      const item = path.reduceRight((inner, name) => ({ [name]: inner }), value);
      const message = new RegExp(`^item.${path.join('.')}: .*, got ${type}$`);
      expect(() => roundTrip(item)).toThrow(message);
      expect(() => checkJson('item', item)).toThrow(message);
    };
    await fc.assert(fc.property(bad, paths, isRefused), SEEDED);
  });

  it('may come from another realm', () => {
    const item = runInNewContext('({ a: [{ b: 1 }], c: new Set([1]), d: new Uint8Array(2) })');
    expect(roundTrip(item)).toStrictEqual({ a: [{ b: 1 }], c: new Set([1]), d: new Uint8Array(2) });
    expect(() => checkJson('value', item.a)).not.toThrow();
  });

  it('may have undefined fields, but no holes in lists', () => {
    expect(roundTrip({ a: undefined, b: { c: undefined } })).toStrictEqual({ b: {} });
    expect(() => checkJson('value', { a: undefined })).not.toThrow();
    expect(() => roundTrip({ a: new Array(1) })).toThrow('item.a[0]: ');
    expect(() => checkJson('value', new Array(1))).toThrow('value.0: ');
  });

  it('may be an entity whose data is public, and are never emptied', () => {
    class Order {
      readonly net = 2;
      get gross(): number {
        return 1.5 * this.net;
      }
    }
    expect(roundTrip(new Order())).toStrictEqual({ net: 2 });
    const inheriting = Object.assign(Object.create({ a: 1 }), { b: 2 });
    for (const item of [new Account(), new Map([['a', 1]]), new Date(), inheriting, [1], null]) {
      expect(() => roundTrip(item)).toThrow('item: expected an object whose data is in public');
    }
  });
});
