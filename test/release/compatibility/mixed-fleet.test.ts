import { describe, expect, it } from 'vitest';
import { WORKLOAD_NAMES } from '../../simulation/simulator/catalogue.ts';
import { runOptions } from '../../simulation/simulator/failure.ts';
import type { Fleet } from '../../simulation/simulator/previous-faults.ts';
import { previousRelease } from '../../simulation/simulator/releases.ts';
import { runSeed } from '../../simulation/simulator/run.ts';
import { runTransactions } from '../../simulation/simulator/transactions/run.ts';

/** `npm run proof` runs more. */
const SEEDS = Array.from({ length: 3 }, (_, index) => index + 1);

const release = previousRelease();
const { Holdfast } = release;

/** Runs all seeds. `namespace` moves the old processes to rows of their own. */
async function simulate(workload: string, fleet: Fleet, namespace?: string) {
  let oldInstances = 0;
  release.Holdfast = class extends Holdfast {
    constructor(options: ConstructorParameters<typeof Holdfast>[0]) {
      super({ ...options, ...(namespace && { namespace }) });
      oldInstances += 1;
    }
  };
  const failures = [];
  for (const seed of SEEDS) {
    const { failure } = await runSeed(runOptions({ workload, seed, fleet, operations: 800 }));
    if (failure !== undefined) failures.push({ seed, ...failure });
  }
  release.Holdfast = Holdfast;
  expect(oldInstances).toBeGreaterThan(0);
  return failures;
}

describe('a fleet that is half 1.0.0-rc.1', { timeout: 200_000 }, () => {
  it.each(WORKLOAD_NAMES)('passes the workload %s', async (workload) => {
    expect(await simulate(workload, 'mixed')).toEqual([]);
  });

  it.each(SEEDS)('passes seed %i of the transactions', async (seed) => {
    expect((await runTransactions({ seed, steps: 200, previous: release })).failures).toEqual([]);
  });

  it('fails if the releases keep a lock in different rows', async () => {
    const failures = await simulate('holdings', 'mixed', 'elsewhere');
    expect(failures.map(({ name }) => name).join()).toContain('exclusion');
  });
});
