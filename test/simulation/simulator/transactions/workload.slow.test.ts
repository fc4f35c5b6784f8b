import { describe, expect, test } from 'vitest';
import { expectFound } from '../../../mutation/control.ts';
import { loadLibrary } from '../../../mutation/load.ts';
import type { MutantName } from '../../../mutation/mutants.ts';
import { runQuickJobs } from '../../long-runs/quick-jobs.ts';
import { runOptions } from '../failure.ts';
import { withBuild } from '../releases.ts';
import { runSeed } from '../run.ts';
import { FAULTS } from './faults.ts';
import { LONG_RUN_OPERATIONS } from './workload.ts';

const SEEDS_MAX = 30;
const RUN = { workload: 'transactions', operations: LONG_RUN_OPERATIONS };

/** Examples. `test/unit/transaction` has a test for each planted bug. */
const FOUND: readonly (readonly [bug: MutantName, violation: RegExp])[] = [
  ['transaction-marker-overwritten', /^lists: violation: G1a/],
  ['transaction-reads-not-validated', /^accounts: violation: the accounts have/],
  ['transaction-values-not-compared', /^lists: violation: G/],
  ['absent-attributes-not-compared', /^carts: violation: .* although it was paid/],
  ['stamp-accepts-a-written-version', /^rooms: violation: .* booked twice/],
  ['copy-is-not-stamped', /^bills: violation: .* although it was paid/],
  ['sum-hides-absent-attribute', /^links: violation: .* used twice/],
  ['transaction-erases-fence', /^albums: violation: \d+ wrote the album after/],
  ['batch-has-one-marker', /^sales: violation: .* announced twice/],
  ['batch-keeps-writes-of-an-error', /^sales: violation: .* missing or declined/],
  ['schema-update-stays-blind', /^stock: violation: .* breaks the schema/],
  ['schema-skips-writes', /^stock: violation: .* breaks the schema/],
];

describe('runs with random faults', { timeout: 120_000 }, () => {
  test('leave transactions strictly serializable, and none takes effect twice', async () => {
    const job = { ...RUN, kind: 'simulate', fromSeed: 1, toSeed: 8, repeatEvery: 8 } as const;
    const [result] = await runQuickJobs([job]);
    expect(result?.failures).toEqual([]);
    const traffic = result?.tally.traffic ?? {};
    expect(traffic.committed).toBeGreaterThan(1_200);
    expect(FAULTS.filter((fault) => traffic[fault] === undefined)).toEqual([]);
  });

  test.each(FOUND)('find the planted bug %s', async (bug, violation) => {
    for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
      const run = () => runSeed(runOptions({ ...RUN, seed }));
      const { failure: found } = await withBuild(await loadLibrary(bug), run);
      const text = `${found?.name}: ${found?.explanation}`;
      if (!violation.test(text)) continue;
      expectFound(bug, text, violation);
      const { failure } = await withBuild(await loadLibrary(), run);
      expect(failure, `seed ${seed} without the bug`).toBeUndefined();
      return;
    }
    expect.fail(`none of ${SEEDS_MAX} seeds found it`);
  });
});
