/** A fixed sample of the comparison of releases. `.ci/checks/compare` draws fresh scenarios. */
import { expect, test } from 'vitest';
import { ACCEPTED } from '../../behavior/compare/accepted.ts';
import { describeFinding } from '../../behavior/compare/report.ts';
import { scenarioIds } from '../../behavior/compare/scenario.ts';
import { runQuickJobs } from '../../simulation/long-runs/quick-jobs.ts';
import { COMPARED_RELEASES, LATEST_RELEASE, type Release } from '../../support/releases.ts';

const LONG = { timeout: 600_000 };

async function findingsOf(ids: readonly string[], from: Release) {
  const [result] = await runQuickJobs([{ kind: 'compare', ids, from: [from], to: 'today' }]);
  expect(result?.runs).toBeGreaterThanOrEqual(2 * ids.length);
  return result?.findings ?? [];
}

test(`no scenario of a sample is worse than on ${LATEST_RELEASE}`, LONG, async () => {
  const findings = await findingsOf(scenarioIds(1, 660), LATEST_RELEASE);
  expect(findings.filter(({ verdict }) => verdict === 'worse').map(describeFinding)).toEqual([]);
});

// Drafts of repairs have made these scenarios worse.
test.each([
  'groupCommit/7/7',
  'groupCommit/7/11',
  'once/7/314',
  'readWriteLock/7/22',
  'subscriber/871/986',
  'subscriber/871/1383',
])(`the scenario %s is no worse than on ${LATEST_RELEASE}`, LONG, async (id) => {
  expect(await findingsOf([id], LATEST_RELEASE)).not.toMatchObject([{ verdict: 'worse' }]);
});

// The harm of a draft added to that of 1.0.0-rc.6, and only the sum crossed the threshold.
if (COMPARED_RELEASES.includes('1.0.0-rc.5')) {
  test('competing group commits store as much as on 1.0.0-rc.5', LONG, async () => {
    const findings = await findingsOf(['groupCommit/4411/149'], '1.0.0-rc.5');
    expect(findings).not.toMatchObject([{ verdict: 'worse' }]);
  });
}

for (const { example, releases } of ACCEPTED) {
  const release = COMPARED_RELEASES.findLast((each) => releases.includes(each));
  if (release === undefined) continue;
  test(`the accepted difference of ${example} still exists`, LONG, async () => {
    expect(await findingsOf([example], release)).toMatchObject([{ verdict: 'accepted' }]);
  });
}
