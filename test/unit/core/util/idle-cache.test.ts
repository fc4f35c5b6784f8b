import { expect, test } from 'vitest';
import { IdleCache } from '../../../../lib/core/util/idle-cache.ts';
import { guarantee } from '../../../mutation/control.ts';

guarantee(
  'a cache keeps all busy values, and checks each only a few times',
  { without: { 'sweep-for-every-key': 'checksRarely' } },
  (library) => {
    let checks = 0;
    const cache = new library.IdleCache<number>(10, () => {
      checks += 1;
      return false;
    });
    for (let number = 0; number < 1_000; number += 1) cache.set(`${number}`, number);
    return { checksRarely: checks < 2 * 1_000, keepsBusyValues: cache.get('0') === 0 };
  },
);

test('a cache keeps only a few idle values', () => {
  const cache = new IdleCache<string>(10, () => true);
  const keys = Array.from({ length: 1_000 }, (_, number) => `${number}`);
  for (const key of keys) cache.set(key, key);
  expect(keys.filter((key) => cache.get(key) !== undefined)).toEqual(keys.slice(-10));
});

test('a cache always has the values that were used last', () => {
  const cache = new IdleCache<number>(100, () => true);
  cache.set('hot', -1);
  for (let number = 0; number < 1_000; number += 1) {
    cache.set(`${number}`, number);
    expect(cache.get('hot')).toBe(-1);
    expect(cache.values()).toContain(Math.max(0, number - 98));
  }
});

test('a full cache checks each idle value about once', () => {
  let checks = 0;
  const cache = new IdleCache<number>(10, () => {
    checks += 1;
    return true;
  });
  for (let number = 0; number < 1_000; number += 1) cache.set(`${number}`, number);
  expect(checks).toBeLessThanOrEqual(1_000);
});
