import { expect, test } from 'vitest';
import { describeDifference, listDifferences } from '../../behavior/compare/report.ts';
import { SAMPLE } from '../../behavior/compare/scenario.ts';
import { stretchesOf } from '../../behavior/intended/baseline.ts';
import { runQuickJobs } from '../../simulation/long-runs/quick-jobs.ts';

const LONG = { timeout: 600_000 };
const PAIRS = [...stretchesOf(), { from: 'baseline', to: 'today' } as const];

test.for(PAIRS)('each scenario of the sample runs alike on $from and $to', LONG, async (pair) => {
  const [result] = await runQuickJobs([{ kind: 'compare', ids: SAMPLE, ...pair }]);
  const { differences = [], events = 0 } = result ?? {};
  const [first] = differences;
  if (first !== undefined) {
    expect.fail(`${describeDifference(first, pair)}\n${listDifferences(differences)}`);
  }
  expect(events).toBeGreaterThan(100 * SAMPLE.length);
});
