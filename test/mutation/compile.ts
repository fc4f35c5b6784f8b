import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { changeOf } from './load.ts';
import { FOLDERS } from './locate.ts';
import type { Mutant } from './mutant.ts';

const TSC = resolve('node_modules/typescript/bin/tsc');

/**
 * Errors which show that a bug no longer fits the code around it. Other type errors are allowed,
 * because a bug often leaves a variable unused or a branch dead.
 */
const MISFITS = [
  // Syntax, except for an `if` whose statement the bug has removed.
  /^TS(?!1313)1\d{3}:/,
  // An unknown variable, or one that is used before its declaration.
  /^TS(2304|2448|2552|2662|2663|2693|18004):/,
  // An unknown module or export.
  /^TS(2305|2307|2459|2724):/,
  // An unknown member, private or public. A bug that removes a check can leave a value with the
  // type `never`, with `undefined`, or with another union, whose error has a second line.
  /^TS(2339|2551):(?!.* on type '(never|.* \| undefined)').*$/,
  // A wrong count of arguments.
  /^TS(2554|2555|2575):/,
];

export interface Misfit {
  readonly bug: string;
  readonly error: string;
}

/**
 * Compiles planted bugs, and lists those that don't fit. Each bug gets a copy of its file beside the
 * original, so one run of the compiler checks all bugs, and no bug hides another.
 */
export function findMisfits(mutants: readonly Mutant[]): Misfit[] {
  mkdirSync('.build', { recursive: true });
  using temporary = mkdtempDisposableSync('.build/compiled-bugs-');
  const root = temporary.path;
  for (const folder of FOLDERS) cpSync(folder, join(root, folder), { recursive: true });
  const bugs = new Map(mutants.map((mutant) => [writeCopy(root, mutant), mutant.name]));
  return compile(root, [...bugs.keys()]).flatMap((report) => {
    const [, path = '', error = ''] = /^(.+?)\(\d+,\d+\): error (.*)/s.exec(report) ?? [];
    const bug = bugs.get(path);
    if (bug === undefined) throw new Error(`tsc failed outside the planted bugs: ${report}`);
    return MISFITS.some((misfit) => misfit.test(error)) ? [{ bug, error }] : [];
  });
}

/** Returns the path of the copy, relative to `root`. */
function writeCopy(root: string, mutant: Mutant): string {
  const { path, source } = changeOf(mutant);
  const copy = path.replace(/\.ts$/, `.${mutant.name}.ts`);
  writeFileSync(join(root, copy), source);
  return copy;
}

/** Returns the errors, each with its indented lines. */
function compile(root: string, files: readonly string[]): string[] {
  const compilerOptions = { incremental: false, noUnusedLocals: false, noUnusedParameters: false };
  const config = { extends: resolve('tsconfig.json'), compilerOptions, include: [], files };
  writeFileSync(join(root, 'tsconfig.json'), JSON.stringify(config));
  // Several checkers would each work out the same types.
  const command = [TSC, '--pretty', 'false', '--checkers', '1'];
  const options = { cwd: root, encoding: 'utf8', maxBuffer: Infinity } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, command, options);
  if (status !== 0 && stdout === '') throw new Error(`tsc ended with ${status}: ${stderr}`);
  return stdout.split(/\n(?! )/).filter((report) => report !== '');
}
