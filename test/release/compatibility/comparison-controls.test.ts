/** The comparison of releases must find known regressions, and raise no false alarm. */
import { expect, test } from 'vitest';
import type { Compared } from '../../behavior/compare/compare.ts';
import type { Period } from '../../behavior/compare/history.ts';
import type { Measure } from '../../behavior/compare/measures.ts';
import { describeFinding } from '../../behavior/compare/report.ts';
import { drawScenario, type ProgramName, scenarioIds } from '../../behavior/compare/scenario.ts';
import type { CompareJob } from '../../simulation/long-runs/jobs.ts';
import { runQuickJobs } from '../../simulation/long-runs/quick-jobs.ts';
import { LATEST_RELEASE } from '../../support/releases.ts';

const LONG = { timeout: 600_000 };
/** Fewer than `.ci/checks/compare` draws for each program. */
const SCENARIOS_PER_PROGRAM = 400;

test.each<[string, ProgramName, Measure, Period['kind']]>([
  ['runs work twice on a capped table', 'once', 'twice', 'cap'],
  ['keeps an old document on a slow table', 'get', 'stale', 'slow'],
  ['waits longer for a fallback in an outage', 'valueFor', 'meanMs', 'outage'],
])('the comparison finds that 1.0.0-rc.6 %s', LONG, async (_, program, measure, kind) => {
  const jobs = scenarioIds(1, SCENARIOS_PER_PROGRAM, [program])
    .filter((id) => drawScenario(id).history.some((period) => period.kind === kind))
    .map(
      (id): CompareJob => ({ kind: 'compare', ids: [id], from: ['1.0.0-rc.5'], to: '1.0.0-rc.6' }),
    );
  const isFound = (results: readonly Compared[]) =>
    results
      .flatMap(({ findings }) => findings)
      .some(({ verdict, harms }) => verdict === 'worse' && harms[0]?.measure === measure);
  expect(isFound(await runQuickJobs(jobs, (results) => !isFound(results)))).toBe(true);
});

test('a release with other random numbers is no worse than itself', LONG, async () => {
  const ids = scenarioIds(1, 440);
  const [result] = await runQuickJobs([
    { kind: 'compare', ids, from: [LATEST_RELEASE], to: LATEST_RELEASE },
  ]);
  // Further seeds show that chance has raised suspicions, which the comparison had to dismiss.
  expect(result?.runs).toBeGreaterThan(2 * ids.length);
  const worse = result?.findings.filter(({ verdict }) => verdict === 'worse');
  expect(worse?.map(describeFinding)).toEqual([]);
});
