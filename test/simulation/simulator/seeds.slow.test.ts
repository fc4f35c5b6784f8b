import { expect, test } from 'vitest';
import { runQuickJobs } from '../long-runs/quick-jobs.ts';
import type { SeedOptions } from './failure.ts';
import pastFailures from './seeds.json' with { type: 'json' };

test('there are seeds to repeat', () => {
  expect(pastFailures).not.toEqual([]);
});

test.each(pastFailures as readonly SeedOptions[])(
  'seed $seed of workload $workload passes, which once found: $found',
  async ({ seed, ...options }) => {
    const seeds = { fromSeed: seed, toSeed: seed, repeatEvery: seed };
    const results = await runQuickJobs([{ kind: 'simulate', ...options, ...seeds }]);
    expect(results).toMatchObject([{ failures: [], repeated: 1 }]);
  },
  120_000,
);
