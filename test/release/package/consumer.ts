import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { runOrThrow, runProcess } from '../../support/system/processes.ts';
import { pack } from './pack.ts';

const TSC = resolve('node_modules/typescript/bin/tsc');

/**
 * What the consumer has installed besides the package and its peers: what the documents' examples
 * and the shop use. Each is linked by itself, so that a package which we import and do not declare
 * is missing.
 */
const INSTALLED = [
  ...['@openfeature/flagd-core', 'express-rate-limit'],
  ...['@aws-sdk/lib-dynamodb', '@types/node', 'node-cron', 'reflect-metadata', 'zod'],
  ...['@nestjs/common', '@nestjs/core', '@nestjs/schedule'],
  ...['@middy/core', '@aws-lambda-powertools/logger', '@types/aws-lambda'],
  ...['arktype', 'arktype-2', 'valibot', 'vitest'],
];

/** A project in a folder of its own that has installed the package as npm would publish it. */
export interface Consumer {
  /** The project's folder. */
  readonly folder: string;
  /** The installed package's folder. */
  readonly packageFolder: string;
  /** What the package consists of. */
  readonly packedFiles: readonly string[];
  /** Runs a program text as an ES module of the project, and returns what it prints. */
  run(program: string): Promise<string>;
  /** What the compiler says of the given files, one line an error. */
  compile(
    files: Readonly<Record<string, string>>,
    moreOptions?: readonly string[],
  ): Promise<string[]>;
  remove(): void;
}

/**
 * Installs the package, without touching `dist/` or asking a registry. A build packs it once, and
 * names that file in `HOLDFAST_PACKAGE`. A test that runs by itself builds and packs it anew.
 */
export async function installPackage(): Promise<Consumer> {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-package-'));
  const tarball = process.env.HOLDFAST_PACKAGE ?? (await buildAndPack(root));
  const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
  const folder = join(root, 'consumer');
  const packageFolder = join(folder, 'node_modules/holdfast');
  mkdirSync(packageFolder, { recursive: true });
  await runOrThrow('tar', ['-xf', tarball, '-C', packageFolder, '--strip=1']);
  const { stdout: listing } = await runOrThrow('tar', ['-tf', tarball]);
  for (const peer of new Set([...INSTALLED, ...Object.keys(manifest.peerDependencies)])) {
    const link = join(folder, 'node_modules', peer);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(resolve('node_modules', peer), link, 'junction');
  }
  return {
    folder,
    packageFolder,
    packedFiles: listing
      .trim()
      .split(/\r?\n/)
      .map((path) => path.replace(/^package\//, '')),
    run: (program) => runProgram(folder, program),
    compile: (files, moreOptions = []) => compileProgram(folder, files, moreOptions),
    remove: () => rmSync(root, { recursive: true, force: true }),
  };
}

/** For negative controls: takes `holdfast/local` out of the installed package's exports. */
export function removeLocalEntryPoint({ packageFolder }: Consumer): void {
  const path = join(packageFolder, 'package.json');
  writeFileSync(path, readFileSync(path, 'utf8').replace('"./local"', '"./other"'));
}

async function buildAndPack(root: string): Promise<string> {
  const dist = join(root, 'dist');
  const errors = await runCompiler('.', ['-p', 'scripts/tsconfig.build.json', '--outDir', dist]);
  if (errors.length > 0) throw new Error(`The library does not build:\n${errors.join('\n')}`);
  // As processes: bundled into a command, each script would take itself for the main program.
  await runOrThrow(process.execPath, ['scripts/finish-declarations.mjs', dist]);
  await runOrThrow(process.execPath, ['scripts/build-library.mjs', dist]);
  await runOrThrow(process.execPath, ['scripts/build-functions.mjs', join(dist, 'handlers')]);
  await runOrThrow(process.execPath, ['scripts/build-command.mjs', dist]);
  const tarball = join(root, 'holdfast.tgz');
  await pack(dist, tarball);
  return tarball;
}

async function runProgram(folder: string, program: string): Promise<string> {
  const args = ['--input-type=module', '--eval', program];
  const { stdout } = await runOrThrow(process.execPath, args, { cwd: folder });
  return stdout;
}

async function compileProgram(
  folder: string,
  files: Readonly<Record<string, string>>,
  moreOptions: readonly string[],
): Promise<string[]> {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const options = ['--strict', '--noEmit', '--module', 'nodenext', '--target', 'es2023'];
  const libraries = ['--lib', 'es2023,esnext.disposable', '--types', 'node'];
  return runCompiler(folder, [...options, ...libraries, ...moreOptions, ...Object.keys(files)]);
}

/** Returns the compiler's errors, a line each. */
export async function runCompiler(folder: string, options: readonly string[]): Promise<string[]> {
  const args = [TSC, '--pretty', 'false', ...options];
  const { code, stdout } = await runProcess(process.execPath, args, { cwd: folder });
  return code === 0 ? [] : stdout.trim().split('\n');
}
