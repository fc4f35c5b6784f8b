import { expect, test } from 'vitest';
import { Reserve } from '../../../../lib/core/request/reserve.ts';

function afterMisses(count: number, miss: { waitedMs: number; leftMs: number }): Reserve {
  const reserve = new Reserve(10, () => 200);
  for (let number = 0; number < count; number += 1) reserve.noteMiss(miss);
  return reserve;
}

test('a crowd of misses raises the reserve only to twice their time left and a round trip', () => {
  expect(afterMisses(1_000, { waitedMs: 5_000, leftMs: 100 }).ms).toBe(400);
});

test('misses that have hardly waited raise the reserve hardly beyond their time left', () => {
  expect(afterMisses(1_000, { waitedMs: 20, leftMs: 500 }).ms).toBe(510);
});

test('about thirty turns undo a miss, and never make the reserve negative', () => {
  const reserve = afterMisses(1, { waitedMs: 5_000, leftMs: 100 });
  let turns = 0;
  for (; reserve.ms > 0; turns += 1) reserve.noteAdmission();
  expect(turns).toBe(29);
  expect(reserve.ms).toBe(0);
});
