import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Deque } from '../../../../lib/core/util/deque.ts';

test('has the order and the ends of a set, after any additions and removals', () => {
  const step = fc.tuple(
    fc.constantFrom('add' as const, 'delete' as const),
    fc.constantFrom([1], [2], [3], [4]),
  );
  const agrees = fc.property(fc.array(step, { minLength: 30 }), (steps) => {
    const [deque, set] = [new Deque<object>(), new Set<object>()];
    for (const [method, item] of steps) {
      for (const each of [deque, set]) each[method](item);
      const all = [...set];
      expect([deque.first, deque.last, ...deque]).toEqual([all[0], all.at(-1), ...all]);
    }
  });
  fc.assert(agrees, { seed: 1, numRuns: 30 });
});
