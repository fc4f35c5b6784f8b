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
  for (const { name, remedy = '' } of failed) console.log(`FAILED: ${name}. ${remedy}`.trim());
  if (failed.length === 0) console.log('The check has passed.');
  process.exitCode = failed.length === 0 ? 0 : 1;
}

function listSteps(chosen: Plan['scope']): Step[] {
  // With `./`, no name of a file can be taken for an option.
  const files =
    chosen === 'everything' ? ['.'] : chosen.files.filter(existsSync).map((path) => `./${path}`);
  const tests = chosen === 'everything' ? [] : chosen.tests;
  const style: Step = {
    name: 'style',
    command: [
      'biome',
      'check',
      '--no-errors-on-unmatched',
      '--files-ignore-unknown=true',
      ...files,
    ],
    remedy: '`npm run format` repairs what a machine can.',
  };
  const unused: Step = {
    name: 'unused files',
    command: ['npm', 'run', '--silent', 'check:unused'],
  };
  const hasSources = files.some((path) => /^\.(\/(lib|functions|tools|infra)\/|$)/.test(path));
  return [
    { name: 'types', command: ['npm', 'run', '--silent', 'check:types'] },
    ...(files.length > 0 ? [style] : []),
    ...(hasSources ? [unused] : []),
    {
      name: 'tests',
      command: ['vitest', 'run', '--project', 'alone', '--project', 'sharing', ...tests],
    },
  ];
}

function passes({ name, command: [program, ...rest] }: Step): boolean {
  console.log(`\n== ${name}`);
  const { status, signal, error } = spawnSync(program, rest, { stdio: 'inherit' });
  if (error !== undefined)
    console.error(`${error.message}. Run \`npm ci\`, then \`npm run check\`.`);
  // After Ctrl+C, the next step must not begin.
  if (signal === 'SIGINT') process.exit(130);
  return status === 0;
}
