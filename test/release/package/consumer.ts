import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { buildCommand } from '../../../scripts/build-command.mjs';
import { buildFunctions } from '../../../scripts/build-functions.mjs';
import { buildLibrary } from '../../../scripts/build-library.mjs';
import { runOrThrow, runProcess } from '../../support/processes.ts';

const TSC = resolve('node_modules/typescript/bin/tsc');

/**
 * What the consumer has installed besides the package and its peers: what the documents' examples
 * use. Each is linked by itself, so that a package which we import and do not declare is missing.
 */
const INSTALLED = [
  ...['@openfeature/flagd-core', 'express-rate-limit'],
  ...['@aws-sdk/lib-dynamodb', '@types/node', 'node-cron', 'reflect-metadata', 'zod'],
  ...['@nestjs/common', '@nestjs/core', '@nestjs/schedule'],
  ...['@middy/core', '@aws-lambda-powertools/logger', '@types/aws-lambda'],
];

/** Files and folders that the package contains as they are, without a build. */
const PAPERS = [
  ...['LICENSE', 'NOTICE', 'llms.txt', 'docs', 'examples/serverless', 'test/README.md'],
  ...['README.md', 'ARCHITECTURE.md', 'CHANGELOG.md', 'CONTRIBUTING.md'],
];

/** What running the example leaves in its folder, and the package must not contain. */
const LEFTOVERS = ['node_modules/a/package.json', 'cdk.out/tree.json', 'package-lock.json'];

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

/** Builds, packs and installs the package, without touching `dist/` or asking a registry. */
export async function installPackage(): Promise<Consumer> {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-package-'));
  const stage = join(root, 'stage');
  // The site's own packages take 150 MB.
  const filter = (path: string) => !path.endsWith('node_modules');
  for (const file of PAPERS) cpSync(file, join(stage, file), { recursive: true, filter });
  for (const file of LEFTOVERS) cpSync('package.json', join(stage, 'examples/serverless', file));
  const errors = await runCompiler('.', [
    '-p',
    'scripts/tsconfig.build.json',
    '--outDir',
    `${stage}/dist`,
  ]);
  if (errors.length > 0) throw new Error(`The library does not build:\n${errors.join('\n')}`);
  await buildLibrary(join(stage, 'dist'));
  await buildFunctions(join(stage, 'dist/handlers'));
  await buildCommand(join(stage, 'dist'));
  // npm 10 runs `prepare` despite `--ignore-scripts`.
  const { scripts: _, ...manifest } = JSON.parse(readFileSync('package.json', 'utf8'));
  writeFileSync(join(stage, 'package.json'), JSON.stringify(manifest));
  const packing = await runOrThrow('npm', ['pack', '--json'], { cwd: stage });
  const [packed] = JSON.parse(packing.stdout) as [{ filename: string; files: { path: string }[] }];

  const folder = join(root, 'consumer');
  const packageFolder = join(folder, 'node_modules/holdfast');
  mkdirSync(packageFolder, { recursive: true });
  await runOrThrow('tar', ['-xf', join(stage, packed.filename), '-C', packageFolder, '--strip=1']);
  for (const peer of new Set([...INSTALLED, ...Object.keys(manifest.peerDependencies)])) {
    const link = join(folder, 'node_modules', peer);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(resolve('node_modules', peer), link, 'junction');
  }
  return {
    folder,
    packageFolder,
    packedFiles: packed.files.map(({ path }) => path),
    run: (program) => runProgram(folder, program),
    compile: (files, moreOptions = []) => compileProgram(folder, files, moreOptions),
    remove: () => rmSync(root, { recursive: true, force: true }),
  };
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

async function runCompiler(folder: string, options: readonly string[]): Promise<string[]> {
  const args = [TSC, '--pretty', 'false', ...options];
  const { code, stdout } = await runProcess(process.execPath, args, { cwd: folder });
  return code === 0 ? [] : stdout.trim().split('\n');
}
