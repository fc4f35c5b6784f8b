/** Shows that the comparison of releases notices changes, and excuses only declared ones. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { compareLibraries } from '../../behavior/compare/compare.ts';
import { describeDifference } from '../../behavior/compare/report.ts';
import {
  type ProgramName,
  programOf,
  SAMPLE,
  scenarioIds,
} from '../../behavior/compare/scenario.ts';
import { libraryOf } from '../../behavior/compare/versions.ts';
import { baselineOf, hashOf, stretchesOf } from '../../behavior/intended/baseline.ts';
import { DECLARATIONS } from '../../behavior/intended/declarations.ts';
import { forgetOtherCopies } from '../../behavior/recorder.ts';
import { expectFound } from '../../mutation/control.ts';
import { loadChanged, loadLibrary } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { runQuickJobs } from '../../simulation/long-runs/quick-jobs.ts';
import { scratchCommit } from '../../support/git/scratch-commit.ts';

const LONG = { timeout: 600_000 };
const VERSIONS = { from: 'baseline', to: 'today' } as const;

const ERRORS = 'lib/core/util/errors.ts';
const WARN = 'lib/core/util/warn.ts';

test.each([
  ['the wording of errors', ERRORS, 'super(message', "super('Sorry. ' + message", false],
  ['the wording of warnings', WARN, 'emitWarning(text', "emitWarning('Sorry. ' + text", false],
  ['the code of errors', ERRORS, 'this.code = code', "this.code = code + '!'", true],
  ['the code of warnings', WARN, "Warning', code", "Warning', code + '!'", true],
])('a change of %s counts only if it is a code', LONG, async (_, path, find, replace, counts) => {
  const source = readFileSync(path, 'utf8');
  expect(source).toContain(find);
  forgetOtherCopies();
  const changed = await loadChanged(path, source.replace(find, replace));
  const ids = SAMPLE.filter((id) => programOf(id) === 'signUp');
  const { differences } = await compareLibraries(ids, await loadLibrary(), changed);
  expect(differences.length > 0).toBe(counts);
});

test.each<[string, string, RegExp, ProgramName]>([
  ['LoopTurns.count', 'lib/core/util/loop-turns.ts', /^ {2}count\(.*\{$/m, 'blockedBatch'],
  [
    'Admission.#sendLater',
    'lib/core/request/admission.ts',
    /async #sendLater.*\{$/m,
    'queuedBatch',
  ],
])('the sample notices a throw in %s', LONG, async (_, path, head, program) => {
  const source = readFileSync(path, 'utf8');
  expect(source).toMatch(head);
  forgetOtherCopies();
  const changed = await loadChanged(path, source.replace(head, "$& throw new Error('planted');"));
  const ids = SAMPLE.filter((id) => programOf(id) === program);
  const { differences } = await compareLibraries(ids, await loadLibrary(), changed);
  expect(differences.length).toBeGreaterThan(ids.length / 2);
});

// The controls run on top of an intended change: a new field of every error.
const addField = (source: string) => source.replace('this.code = code;', '$& this.sorry = true;');

const NEW_FIELD = scratchCommit(hashOf(baselineOf()), {
  [ERRORS]: addField,
  [`${DECLARATIONS}/apology.md`]: 'Errors apologize.',
});
/** A later change, whose declaration must not excuse the new field. */
const COMMENT = {
  [WARN]: (source: string) => `${source}// The end.\n`,
  [`${DECLARATIONS}/end.md`]: 'A file says where it ends.',
};
const WITH_ERRORS = ['lock', 'semaphore'];

const movedBaseline = () => libraryOf(baselineOf(NEW_FIELD));

function changedToday(bug?: MutantName) {
  forgetOtherCopies();
  return loadChanged(ERRORS, addField(readFileSync(ERRORS, 'utf8')), bug);
}

test.each([48_611, 902_113])(
  'a change passes with its declaration, and neither alone: seed %i',
  LONG,
  async (seed) => {
    const [released, moved] = [await libraryOf('baseline'), await movedBaseline()];
    const changed = await changedToday();
    for (const id of scenarioIds(seed, 40, WITH_ERRORS)) {
      expect((await compareLibraries([id], moved, changed)).differences).toEqual([]);
      const [unintended] = (await compareLibraries([id], released, changed)).differences;
      if (unintended === undefined) continue;
      expect(unintended.after).toContain('"sorry":true');
      const [outdated] = (await compareLibraries([id], moved, await loadLibrary())).differences;
      return expect(outdated?.before).toContain('"sorry":true');
    }
    expect.fail('No scenario reaches an error.');
  },
);

test('a declaration excuses no undeclared change of an earlier commit', LONG, async () => {
  const known = stretchesOf();
  expect(stretchesOf(scratchCommit(NEW_FIELD, COMMENT))).toEqual(known);
  const undeclared = scratchCommit(hashOf(baselineOf()), { [ERRORS]: addField });
  const added = stretchesOf(scratchCommit(undeclared, COMMENT)).slice(known.length);
  const ids = scenarioIds(48_611, 40, WITH_ERRORS);
  const [result] = await runQuickJobs(added.map((pair) => ({ kind: 'compare', ids, ...pair })));
  expect(result?.differences[0]?.after).toContain('"sorry":true');
});

test.each<[MutantName, ProgramName, RegExp]>([
  ['extra-read-is-copied-sooner', 'copiedRead', /\+ .* get /],
  ['take-backs-off-longer', 'rush', /- .* (write|get) /],
  ['conflict-pauses-longer', 'transact', /- .* get /],
  ['leader-reads-eventually', 'leader', /\+ .* get .*"consistent":false/],
  ['record-is-given-up-early', 'lateRecord', /[-+] .*(write|warning)/],
  ['claim-is-read-before-release', 'claims', /\+ .* get .*#claims#/],
  ['reservation-always-shortens', 'signUp', /\+ .* write .*#name/],
  ['name-under-a-hold-is-read-twice', 'namesUnderHolds', /\+ .* (get|query) .*#name/],
  ['typed-insert-only-puts', 'typedTable', /\+ .* transactWrite .*order-/],
  ['checked-add-starts-higher', 'checkedTable', /\+ .* (transactWrite|write) /],
  ['death-is-on-record-longer', 'unfinished', /\+ .* write .*#once/],
  ['busy-forget-reads-again', 'busyForget', /\+ .* get .*#once/],
  ['unstored-failure-is-on-record-longer', 'unstoredFailure', /\+ .* write .*#once/],
  ['schemas-are-checked-once', 'schemaLimits', /\+ .* (transactWrite|write) /],
  ['deletion-reads-the-runs-early', 'deletedSchedule', /\+ .* get .*#schedule/],
  ['each-fault-is-an-outage', 'throttledDeploy', /- .* returns .*"converged"/],
  ['first-outage-gets-no-grace', 'interruptedDeploy', /\+ .* returns .*"converged"/],
  ['queue-ignores-stages', 'queuedBatch', /sockets=[2-4].*\+ .* (get|write|transactWrite) /s],
  ['timeout-waits-for-fewer-turns', 'blockedBatch', /blockMs=\d.*\+ \d/s],
  ['queued-call-gets-less-time', 'queuedInOutage', /sockets=[2-4].*\+ \d/s],
  ['stuck-limit-is-checked-later', 'stuckUsing', /- .* loses .*"isStuck":true/],
  ['stuck-warning-repeats-sooner', 'stuckService', /\+ .* warning "HOLDFAST_STUCK"/],
  ['late-success-is-stored-later', 'lateSuccess', /- .* (write |warning "HOLDFAST_RETURNED)/],
  ['health-is-checked-more-often', 'healthCheck', /\+ .* checks /],
  ['last-attempt-stays-in-its-zone', 'withRetries', /- .* tries b\d.*\+ .* tries a\d/s],
  ['slow-retries-stop-later', 'retryStorm', /- .* ends .*\+ .* tries /s],
  ['fewer-runs-pass-a-retry', 'retriedRun', /\+ .* (get|write) .*#schedule/],
  ['resumed-cancel-waits-anew', 'canceledKey', /- .* (is undone|write .*#once)/],
  ['late-run-keeps-the-wait', 'canceledLateRun', /\+ .* write .*#once.*"waiting"/],
  ['thrown-attempt-is-aborted-later', 'withRetries', /- .* abandons .*"TimeoutError"/],
  ['respelled-event-reads-one-row', 'respelledEvent', /- .* get .*#once.*result/],
  ['amendment-is-awaited-briefly', 'longerCache', /\+ .* returns /],
  ['close-pauses-after-a-stuck-run', 'exitAfterLateSuccess', /- .* closes /],
  ['failing-member-looks-busier', 'retryStorm', /- .* tries .*\+ .* tries /s],
  ['report-awaits-no-other-schema', 'twoSchemas', /\+ .* write .*"applied"/],
  ['replaced-membership-leaves-again', 'secondJoin', /\+ .* write .*#group#servers/],
  ['lost-run-is-awaited-briefly', 'exitAfterLostLock', /\+ .* closes /],
])('the sample notices the change %s', LONG, async (bug, program, expected) => {
  const released = await movedBaseline();
  const [changed, unchanged] = [await changedToday(bug), await changedToday()];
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
