/** For `.ci/checks/planted`: `npm run check` must find every planted bug that `npm test` has found. */
import { readFileSync } from 'node:fs';
import { findMissedBugs } from './missed-bugs.ts';
import { readTree } from './tree.ts';

const [path = '.build/test-report.json'] = process.argv.slice(2);
const { found, missed } = findMissedBugs(JSON.parse(readFileSync(path, 'utf8')), readTree());
for (const bug of missed) console.log(`npm run check chooses no test that finds the bug ${bug}.`);
const caught = found.length - missed.length;
console.log(`npm run check finds ${caught} of the ${found.length} planted bugs of npm test.`);
if (missed.length > 0) console.log('Write the whole name of a bug as a string in its test.');
process.exitCode = caught > 0 && missed.length === 0 ? 0 : 1;
