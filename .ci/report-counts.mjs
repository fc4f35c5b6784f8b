/**
 * Prints the causes of failures, and then "N passed, N failed", from vitest's JSON reports. Fails
 * unless tests ran and all of them passed: a missing report is a failure, too.
 */
import { existsSync, readFileSync } from 'node:fs';

/** For each report. The log above has all of them. */
const CAUSES_MAX = 10;

let passed = 0;
let failed = 0;
for (const path of process.argv.slice(2)) {
  if (!existsSync(path)) {
    console.log(`There is no report at ${path}: no tests ran.`);
    process.exitCode = 1;
    continue;
  }
  const report = JSON.parse(readFileSync(path, 'utf8'));
  passed += report.numPassedTests;
  failed += report.numFailedTests;
  if (!report.success || report.numPassedTests === 0) process.exitCode = 1;
  if (existsSync(`${path}.causes`)) {
    const causes = readFileSync(`${path}.causes`, 'utf8').split('\n').filter(Boolean);
    for (const cause of causes.slice(0, CAUSES_MAX)) console.log(cause);
  }
}
console.log(`${passed} passed, ${failed} failed`);
if (passed === 0 || failed > 0) process.exitCode = 1;
