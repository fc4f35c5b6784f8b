/** A pattern of `layers.jsonc` that matches nothing would pass, so every import is planted once. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { expect, test } from 'vitest';

const below = (parent: string, names: string) =>
  names.split(' ').map((name) => `${parent}/${name}`);

const CORE = below('lib/core', 'util scope table request runtime watch hold work lambda holdable');
const FEATURES = [
  ...below('lib', 'naming config group locks transaction election'),
  ...below('lib/extras', 'barrier jobs outbox rate-limit sharing'),
];
const ABOVE = [
  ...below('lib', 'api integrations testing/emulator testing'),
  'functions',
  'lib/local',
  ...below('tools', 'admin console cli'),
  'infra',
];
/** Each folder may import those before it, but one feature no other. */
const FOLDERS = [...CORE, ...FEATURES, ...ABOVE];

function mayImport(from: string, to: string): boolean {
  if (FEATURES.includes(from) && FEATURES.includes(to)) {
    return from === 'lib/naming' && to === 'lib/locks';
  }
  return FOLDERS.indexOf(to) < FOLDERS.indexOf(from);
}

/** A line of code in a folder, and whether the rules must refuse it. */
type Planted = readonly [folder: string, code: string, isRefused: boolean];

function importOf(folder: string, target: string, isRefused: boolean): Planted {
  return [folder, `import './${relative(folder, target)}';`.replace('./../', '../'), isRefused];
}

/** Returns the planted lines that Biome refuses. */
function refusedOf(planted: readonly Planted[]): Planted[] {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-layers-'));
  const pathOf = ([folder]: Planted, index: number) => `${folder}/planted-${index}.ts`;
  for (const [index, each] of planted.entries()) {
    const path = join(root, pathOf(each, index));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, each[1]);
  }
  cpSync('test/release/source-rules/layers.jsonc', join(root, 'biome.jsonc'));
  const biome = resolve('node_modules/@biomejs/biome/bin/biome');
  const words = [biome, 'lint', '--reporter=github', '--max-diagnostics=none'];
  const { stdout } = spawnSync(process.execPath, words, { cwd: root, encoding: 'utf8' });
  rmSync(root, { recursive: true });
  const refusals = stdout.split('\n').filter((line) => /no(Js)?Restricted/.test(line));
  return planted.filter((each, index) =>
    refusals.some((line) => line.includes(pathOf(each, index))),
  );
}

function expectRules(planted: readonly Planted[]): void {
  expect(refusedOf(planted)).toEqual(planted.filter(([, , isRefused]) => isRefused));
}

test('every folder of the library has a place in the layers', () => {
  const parents = ['lib', 'lib/core', 'lib/extras'];
  const folders = parents.flatMap((parent) =>
    readdirSync(parent, { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => `${parent}/${name}`),
  );
  expect(folders.filter((each) => !parents.includes(each) && !FOLDERS.includes(each))).toEqual([]);
});

test('each folder can import exactly the folders that the rule allows', () => {
  expectRules(
    FOLDERS.flatMap((from) =>
      FOLDERS.filter((to) => to !== from).map((to) =>
        importOf(from, `${to}/file.ts`, !mayImport(from, to)),
      ),
    ),
  );
});

test('the rules also hold in subfolders, for the entry point, and for the last layers', () => {
  expectRules([
    ...[...CORE, ...FEATURES, 'lib/extras/jobs/schedule'].map((from) =>
      importOf(from, 'lib/index.ts', true),
    ),
    importOf('lib/locks/claims', 'lib/transaction/file.ts', true),
    importOf('lib/locks/claims', 'lib/locks/file.ts', false),
    importOf('lib/core/table/dynamo', 'lib/core/request/file.ts', true),
    importOf('lib/integrations/durable', 'lib/api/file.ts', true),
    importOf('lib/integrations/durable', 'lib/core/lambda/invocations.ts', false),
  ]);
});

test('no product code imports tests or benchmarks', () => {
  const others = ['lib', 'lib/integrations/durable', 'tools', 'tools/verify-aws'];
  expectRules([
    ...[...FOLDERS, ...others].flatMap((from) => [
      importOf(from, 'test/support/file.ts', true),
      importOf(from, 'bench/file.ts', true),
    ]),
    ['lib', "import type { Type } from '../test/file.ts';", true],
    ['lib', "export * from '../test/file.ts';", true],
    ['lib', "await import('../bench/file.ts');", true],
    importOf('bench', 'test/support/file.ts', false),
    importOf('test/unit/tools', 'bench/file.ts', false),
  ]);
});

test('a feature neither looks at invocations nor builds a deadline', () => {
  expectRules([
    ...[...FEATURES, 'lib/core/watch'].flatMap((folder): Planted[] => [
      importOf(folder, 'lib/core/lambda/invocations.ts', true),
      importOf(folder, 'lib/core/scope/scopes.ts', true),
      [folder, 'client.scopes;', true],
      [folder, 'client.requestTimeoutMs;', true],
    ]),
    ['lib/integrations/durable', 'client.requestTimeoutMs;', true],
    ['lib/core/request', 'client.requestTimeoutMs;', false],
  ]);
});
