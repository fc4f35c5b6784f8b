/**
 * Compiles and runs the programs of some pages: `npm run docs:programs -- docs/features/locks.md`.
 */
import { installPackage } from './consumer.ts';
import { compileExamples, examplesOf, GROUPS, runExamples } from './run-examples.ts';

const examples = process.argv.slice(2).flatMap((page) => {
  const found = examplesOf(page);
  if (found.length === 0) console.warn(`${page} has no programs.`);
  return found;
});
if (examples.length === 0)
  throw new Error('Name a page that has programs, such as docs/features/locks.md.');

const consumer = await installPackage();
try {
  const complaints = await compileExamples(consumer, examples);
  for (const isMember of Object.values(GROUPS)) {
    const members = examples.filter(isMember);
    if (members.length === 0) continue;
    const { failures, annoyances } = await runExamples(consumer, members);
    complaints.push(...failures, ...annoyances);
  }
  for (const complaint of complaints) console.error(complaint);
  const outputs = examples.filter(({ output }) => output !== undefined).length;
  console.log(
    `programs: ${examples.length}, with output: ${outputs}, faults: ${complaints.length}`,
  );
  if (complaints.length > 0) process.exitCode = 1;
} finally {
  consumer.remove();
}
