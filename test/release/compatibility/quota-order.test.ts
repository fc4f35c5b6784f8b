import { expect, test } from 'vitest';
import { runQuickJobs } from '../../simulation/long-runs/quick-jobs.ts';

const LONG = { timeout: 600_000 };

test("a quota's use() returns in the same order as on the baseline", LONG, async () => {
  // In these scenarios, one caller returns at the instant at which the next one sends a request.
  const ids = ['concurrentQuota/1051719798/4', 'concurrentQuota/1051719798/41'];
  const [result] = await runQuickJobs([{ kind: 'compare', ids, from: 'baseline', to: 'today' }]);
  expect(result?.differences).toEqual([]);
});
