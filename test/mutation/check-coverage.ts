import { readFileSync } from 'node:fs';
import { bugsWithoutControl } from './coverage.ts';
import { MUTANTS } from './mutants.ts';

const reports = process.argv.slice(2).map((path) => JSON.parse(readFileSync(path, 'utf8')));
const bugs = MUTANTS.map(({ name }) => name);
const missed = bugsWithoutControl(bugs, reports);
for (const bug of missed) console.log(`No test found the planted bug ${bug}.`);
console.log(`Tests found ${bugs.length - missed.length} of ${bugs.length} planted bugs.`);
process.exitCode = missed.length === 0 ? 0 : 1;
