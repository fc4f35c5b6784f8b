import { expect, it } from 'vitest';
import { backoffMs } from '../../../../lib/core/util/backoff.ts';
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts';

const BACKOFF = { firstMs: 25, longestMs: 1_000 };

/** A random source that always returns the same value. */
function always(fraction: number) {
  return { fraction: () => fraction, id: () => 'id' };
}

it('doubles the upper bound of the pause up to a limit, and draws uniformly below it', () => {
  const bounds = Array.from({ length: 9 }, (_, retries) => backoffMs(always(1), retries, BACKOFF));
  expect(bounds).toEqual([25, 50, 100, 200, 400, 800, 1_000, 1_000, 1_000]);
  expect(backoffMs(always(0), 5, BACKOFF)).toBe(0);
  expect(backoffMs(always(0.25), 2, BACKOFF)).toBe(25);
});

it('keeps a pause finite after any number of retries', () => {
  expect(backoffMs(always(1), 1_000_000, BACKOFF)).toBe(1_000);
  const random = new SeededRandom(1);
  expect(backoffMs(random, 5_000, { firstMs: 1, longestMs: 7 })).toBeLessThan(7);
});
