/**
 * `npm run check`: checks what differs from `main`. With `--list`, it only prints its choice,
 * and with `--list <file>`, the tests of that file.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { findChanges } from './changes.ts';
import { findGivenFile } from './given-file.ts';
import { describeTests } from './list-tests.ts';
import { type Plan, plan } from './plan.ts';
import { readTree } from './tree.ts';

interface Step {
  readonly name: string;
  readonly command: readonly [program: string, ...words: string[]];
  readonly remedy?: string;
}

const USAGE =
  'usage: npm run check [-- --list [<file>...]]\n' +
  'Only --list takes files. Without it, git says which have changed.';

const words = process.argv.slice(2);
const givenFiles = words.filter((word) => word !== '--list');
const isListing = words.includes('--list');

if (givenFiles.some((word) => !isListing || word.startsWith('-'))) refuse(USAGE);
else if (givenFiles.length > 0) printTests(givenFiles);
else if (isListing) printChoice(plan(findChanges(), readTree()));
else check(plan(findChanges(), readTree()));

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function printTests(given: readonly string[]): void {
  // npm starts a script at the top of the repository, and says where the user has typed the command.
  const folders = { root: '.', current: process.env.INIT_CWD ?? '.' };
  const paths = given.map((text) => {
    const file = findGivenFile(text, folders);
    return file.kind === 'found' ? file.path : refuse(file.reason);
  });
  const tree = readTree();
  console.log(paths.map((path) => describeTests(path, tree).join('\n')).join('\n\n'));
}

function printChoice({ scope, reasons, advice }: Plan): void {
  const tests = scope === 'everything' ? [] : scope.tests;
  console.log([...reasons, ...tests, '', ...advice].join('\n'));
}

function check({ scope, reasons, advice }: Plan): void {
  console.log(reasons.join('\n'));
  const failed = listSteps(scope).filter((step) => !passes(step));
  console.log(['', ...advice, ''].join('\n'));
  const faults = failed.map(({ name, remedy = '' }) => `FAILED: ${name}. ${remedy}`.trim());
  for (const fault of new Set(faults)) console.log(fault);
  if (failed.length === 0) console.log('The check has passed.');
  process.exitCode = failed.length === 0 ? 0 : 1;
}

function listSteps(chosen: Plan['scope']): Step[] {
  const types: Step = { name: 'types', command: ['npm', 'run', '--silent', 'check:types'] };
  const style = (...command: Step['command']): Step => {
    return { name: 'style', command, remedy: '`npm run format` repairs what a machine can.' };
  };
  const tests = (...paths: string[]): Step => {
    const projects = ['--project', 'alone', '--project', 'sharing'];
    return { name: 'tests', command: ['vitest', 'run', ...projects, ...paths] };
  };
  if (chosen === 'everything') {
    return [types, style('npm', 'run', '--silent', 'check:style'), tests()];
  }
  // With `./`, no name of a file can be taken for an option.
  const files = chosen.files.filter((path) => existsSync(path)).map((path) => `./${path}`);
  // Without a file, Biome would check all.
  const runs = files.length > 0 ? listBiomeRuns(chosen) : [];
  const options = ['--no-errors-on-unmatched', '--files-ignore-unknown=true'];
  const styles = runs.map((run) => style('biome', ...run, ...options, ...files));
  return [types, ...styles, tests(...chosen.tests)];
}

/** For two rules about imports, Biome takes seconds to read the project. Only `lint` can skip that. */
function listBiomeRuns({ altersImports }: { readonly altersImports: boolean }): string[][] {
  if (altersImports) return [['check']];
  return [
    ['check', '--linter-enabled=false'],
    ['lint', '--skip=suspicious/noImportCycles', '--skip=correctness/noUndeclaredDependencies'],
  ];
}

function passes({ name, command: [program, ...rest] }: Step): boolean {
  console.log(`\n== ${name}`);
  const { status, signal, error } = spawnSync(program, rest, { stdio: 'inherit' });
  if (error !== undefined) console.error(`${error.message}. Have you run \`npm ci\`?`);
  // After Ctrl+C, the next step must not begin.
  if (signal === 'SIGINT') process.exit(130);
  return status === 0;
}
