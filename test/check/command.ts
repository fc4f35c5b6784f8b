/** `npm run check`: checks what differs from `main`. With `--list`, it only prints its choice. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { findChanges } from './changes.ts';
import { type Plan, plan } from './plan.ts';
import { readTree } from './tree.ts';

interface Step {
  readonly name: string;
  readonly command: readonly [program: string, ...words: string[]];
  readonly remedy?: string;
}

const words = process.argv.slice(2);
if (words.some((word) => word !== '--list')) {
  console.error(
    'usage: npm run check [-- --list]\nIt takes no files: git says which have changed.',
  );
  process.exit(2);
}

const { scope, reasons, advice } = plan(findChanges(), readTree());
console.log(reasons.join('\n'));
if (words.includes('--list')) {
  console.log([...(scope === 'everything' ? [] : scope.tests), '', ...advice].join('\n'));
} else {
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
