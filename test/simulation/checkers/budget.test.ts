import { expect, test } from 'vitest';
import { checkBudget } from './budget.ts';

test.each([
  [1_900, true],
  [1_899, false],
])('the budget check slides its window: a second large use at %i ms passes: %s', (atMs, ok) => {
  const uses = [
    { atMs: 0, units: 4 },
    { atMs: 900, units: 6 },
    { atMs, units: 6 },
  ];
  expect(checkBudget(uses, { limit: 10, perMs: 1_000 }).ok).toBe(ok);
});
