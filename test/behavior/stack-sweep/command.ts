/**
 * Runs the sweep of the stack's functions, or some of its scenarios:
 *
 *   npm run sweep:stack
 *   npm run sweep:stack -- --scenarios garbage --runs 'request lost'
 *   npm run sweep:stack -- --release 1.0.0-rc.6
 */
import { parseArgs } from 'node:util';
import { buildRelease, RELEASES } from '../../support/git/releases.ts';
import { compile } from './programs.ts';
import { sweepStack } from './sweep.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { scenarios: text, runs: text, release: text } });
const release = RELEASES.find((each) => each === values.release);
if (release !== values.release) {
  console.error(`--release takes one of ${RELEASES.join(', ')}`);
  process.exit(2);
}

const start = await compile(release === undefined ? '.' : buildRelease(release));
// Each scenario runs without a fault whatever `--runs` says, so `runs` can't show a wrong filter.
let hasMatch = false;
const { runs, violations } = await sweepStack(start, {
  scenarios: new RegExp(values.scenarios ?? '.'),
  picks: (title) => {
    const isMatch = new RegExp(values.runs ?? '.').test(title);
    hasMatch ||= isMatch;
    return isMatch;
  },
});
for (const violation of violations) console.log(violation);
console.log(`${runs} runs, ${violations.length} violations.`);
if (!hasMatch) console.error('No run matches --scenarios and --runs.');
if (!hasMatch || violations.length > 0) process.exitCode = 1;
