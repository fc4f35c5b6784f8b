/** The fixed sample of the comparison of releases. `.ci/checks/compare` draws fresh scenarios. */
import { expect, test } from 'vitest';
import { compareLibraries } from '../../behavior/compare/compare.ts';
import { describeDifference, listDifferences } from '../../behavior/compare/report.ts';
import { type ProgramName, programOf, SAMPLE } from '../../behavior/compare/scenario.ts';
import { libraryOf } from '../../behavior/compare/versions.ts';
import { forgetOtherCopies } from '../../behavior/recorder.ts';
import { expectFound } from '../../mutation/control.ts';
import { loadLibrary } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { runQuickJobs } from '../../simulation/long-runs/quick-jobs.ts';

const LONG = { timeout: 600_000 };
const VERSIONS = { from: 'baseline', to: 'today' } as const;

test('each scenario of the sample runs exactly as on the baseline', LONG, async () => {
  const [result] = await runQuickJobs([{ kind: 'compare', ids: SAMPLE, ...VERSIONS }]);
  const { differences = [], events = 0 } = result ?? {};
  const [first] = differences;
  if (first !== undefined) {
    expect.fail(`${describeDifference(first, VERSIONS)}\n${listDifferences(differences)}`);
  }
  expect(events).toBeGreaterThan(100 * SAMPLE.length);
});

test.each<[MutantName, ProgramName, RegExp]>([
  ['extra-read-is-copied-sooner', 'copiedRead', /\+ .* get /],
  ['take-backs-off-longer', 'rush', /- .* (write|get) /],
  ['conflict-pauses-longer', 'transact', /- .* get /],
  ['leader-reads-eventually', 'leader', /\+ .* get .*"consistent":false/],
  ['record-is-given-up-early', 'lateRecord', /[-+] .*(write|warning)/],
])('the sample notices the change %s', LONG, async (bug, program, expected) => {
  const released = await libraryOf('baseline');
  forgetOtherCopies();
  const [changed, unchanged] = [await loadLibrary(bug), await loadLibrary()];
  for (const id of SAMPLE.filter((each) => programOf(each) === program)) {
    const [difference] = (await compareLibraries([id], released, changed)).differences;
    if (difference === undefined) continue;
    expect((await compareLibraries([id], released, unchanged)).differences).toEqual([]);
    const report = describeDifference(difference, VERSIONS);
    expect(report).toContain(`npm run compare -- --from baseline --to today ${id}`);
    return expectFound(bug, report, expected);
  }
  expect.fail(`No scenario of ${program} differs.`);
});
