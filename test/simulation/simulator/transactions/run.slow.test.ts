import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../../../mutation/load.ts';
import type { MutantName } from '../../../mutation/mutants.ts';
import { runQuickJobs } from '../../long-runs/quick-jobs.ts';
import { FAULTS } from './faults.ts';
import { runTransactions, type TransactionRunOptions } from './run.ts';

const STEPS = 300;

/** Failures of the first run that has any. */
async function firstFailures(options: Partial<TransactionRunOptions>): Promise<readonly string[]> {
  for (let seed = 1; seed <= 10; seed += 1) {
    const { failures } = await runTransactions({ seed, steps: STEPS, ...options });
    if (failures.length > 0) return failures;
  }
  return [];
}

/** Examples. `test/unit/transaction` has a test for each planted bug. */
const FOUND: readonly MutantName[] = [
  'transaction-marker-overwritten',
  'transaction-reads-not-validated',
  'transaction-values-not-compared',
  'transaction-erases-fence',
];

describe('runs with random faults', { timeout: 120_000 }, () => {
  test('leave transactions strictly serializable, and none takes effect twice', async () => {
    const job = { kind: 'transactions', fromSeed: 1, toSeed: 8, steps: STEPS } as const;
    const [report] = await runQuickJobs([job]);
    expect(report?.failures).toEqual([]);
    expect(report?.ended.committed).toBeGreaterThan(1_200);
    expect(Object.keys(report?.faults ?? {}).toSorted()).toEqual(FAULTS.toSorted());
  });

  test.each(FOUND)('find the planted bug %s', async (mutant) => {
    const library = await loadLibrary(mutant);
    expect(await firstFailures({ library })).not.toEqual([]);
  });
});
