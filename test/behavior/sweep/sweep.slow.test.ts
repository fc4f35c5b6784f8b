import { expect, test } from 'vitest';
import { SeededRandom } from '../../../lib/testing/index.ts';
import { expectFound } from '../../mutation/control.ts';
import { loadLibrary } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { unexcused } from './exceptions.ts';
import { describeViolation, type Selection, sweep } from './sweep.ts';

/** Of the faults, and of the pasts beside each. `.ci/checks/sweep` runs all. */
const SHARE = 0.1;

async function violationsOf(selection: Selection, bug?: MutantName): Promise<string[]> {
  const { runs, violations } = await sweep(await loadLibrary(bug), selection);
  expect(runs).toBeGreaterThan(0);
  return unexcused(violations).map(describeViolation);
}

test('one fault changes nothing, and a past leaves no trace', { timeout: 300_000 }, async () => {
  const random = new SeededRandom(process.env.HOLDFAST_SEED ?? 1);
  expect(await violationsOf({ picks: () => random.chance(SHARE) })).toEqual([]);
});

test.each<[MutantName, RegExp, RegExp]>([
  ['slow-period-never-ends', /^Sequence\.next$/, /past: slow \| request lost at 1 \| time/],
  ['slow-round-trip-kept', /^acquire: a short lease$/, /past: slow \| no fault \| result/],
  [
    'one-error-gives-an-old-document',
    /^get: a changed document$/,
    /none \| 500 before.*stale:true/,
  ],
  [
    'old-outage-remembered',
    /^get: a changed document$/,
    /past: outage \| throttled at 1 \| result/,
  ],
  ['one-timeout-gives-all-the-fallback', /impatient/, /none \| request lost at 1 \| result/],
  ['rejection-left-unhandled', /^valueFor: a changed document$/, /throttled at 1 \| rejection/],
  [
    'failed-check-dropped',
    /^Names\.resolve$/,
    /leftovers \| past: none \| throttled at 3 \| result/,
  ],
  ['passed-date-forgotten', /^Names\.list$/, /leftovers \| past: none \| sleep at 2 \| result/],
])('the sweep finds the bug %s', async (bug, calls, expected) => {
  expectFound(bug, (await violationsOf({ calls }, bug)).join('\n'), expected);
});
