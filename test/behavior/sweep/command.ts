/**
 * Runs the whole sweep and all mishaps and changes of `../pauses`, or some calls and scenes:
 *
 *   npm run sweep
 *   npm run sweep -- --calls '^RateLimit\.'
 *   npm run sweep -- --release 1.0.0-rc.5
 */
import { parseArgs } from 'node:util';
import { loadLibrary } from '../../mutation/load.ts';
import { RELEASES } from '../../support/git/releases.ts';
import { sweepScenes } from '../pauses/scenes.ts';
import { loaderOf } from '../recorder.ts';
import { EXCEPTIONS, excuses, unexcused } from './exceptions.ts';
import { describeViolation, sweep } from './sweep.ts';

const { values } = parseArgs({
  options: { calls: { type: 'string' }, release: { type: 'string' } },
});
const release = RELEASES.find((each) => each === values.release);
if (release !== values.release) {
  console.error(`--release takes one of ${RELEASES.join(', ')}`);
  process.exit(2);
}

const lib = await (release === undefined ? loadLibrary() : loaderOf(release)());
const selection = { calls: new RegExp(values.calls ?? '.') };
const { runs: callRuns, violations } = await sweep(lib, selection);
// The scenes use internal parts, which a release's package doesn't export.
const scenes = release === undefined ? await sweepScenes(lib, selection) : { runs: 0, wrong: [] };
const runs = callRuns + scenes.runs;
const ofCalls = unexcused(violations);
const broken = [...ofCalls.map(describeViolation), ...scenes.wrong];
const isWhole = values.calls === undefined && release === undefined;
const needless = EXCEPTIONS.filter(
  (each) => isWhole && !violations.some((it) => excuses(each, it)),
);
for (const line of broken) console.log(line);
for (const { calls } of needless)
  console.log(`The exception for ${calls} is not needed: remove it.`);
const excused = violations.length - ofCalls.length;
console.log(`${runs} runs, ${broken.length} violations, and ${excused} named exceptions.`);
if (runs === 0 || broken.length > 0 || needless.length > 0) process.exitCode = 1;
