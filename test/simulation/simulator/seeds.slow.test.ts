import { expect, test } from 'vitest';
import { failureWithoutBug, findsBug, readRegressionSeeds } from './regression-seeds.ts';

const PAIRS = readRegressionSeeds();

test('there are seeds to repeat', () => {
  expect(PAIRS).not.toEqual([]);
});

test.each(PAIRS)(
  'seed $seed of workload $workload passes, and fails with the bug $bug',
  async (pair) => {
    expect(await failureWithoutBug(pair)).toBeUndefined();
    const advice = `The seed no longer reaches its bug. Run: npm run sim:reseed -- --bug ${pair.bug}`;
    expect(await findsBug(pair), advice).toBe(true);
  },
  120_000,
);
