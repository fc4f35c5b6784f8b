/** Chooses the tests that guard changed files. It does no input or output. */
import { posix } from 'node:path';
import type { Program, Tree } from './tree.ts';

/** Some test files, and why they guard a changed file. */
export interface Guard {
  readonly reason: string;
  readonly tests: readonly string[];
  /** True if only a name links the tests to a source, which they may never run. */
  readonly isHint?: boolean;
}

export type Choice =
  | { readonly kind: 'everything'; readonly reason: string }
  | { readonly kind: 'some'; readonly guards: readonly Guard[] };

/** These tests read every program or page, so no import leads to them. */
export const READERS = {
  programs: [
    'test/mutation/mutants.test.ts',
    'test/release/package/documents.test.ts',
    'test/release/source-rules/repository.test.ts',
  ],
  pages: ['test/release/package/documents.test.ts'],
} as const;

const PLANTED_BUGS = /^test\/mutation\/mutants\//;
const CONFIGURATION = /^[^/]+$|^scripts\/|(^|\/)(package|tsconfig)\.json$|\.jsonc$/;
/** The stage of the scripted tests is built on `lib/testing`. */
const SHARED_TEST_CODE = /^(test\/support|test\/mutation|lib\/testing)\//;

/** The folder of a feature. Its subfolders are parts of one program, which each scenario runs whole. */
const FEATURE = /^(lib\/((core|extras|integrations)\/)?[^/]+|tools\/admin)(?=\/)/;
/** Features that the scenarios of other folders also run, with all of those folders. */
const TESTED_WITH: Readonly<Record<string, readonly string[]>> = {
  // Callers wait for a hold, and work runs under one.
  'lib/core/hold': ['lib/core/hold', 'lib/core/holdable', 'lib/core/work'],
  // The tests of requests, scopes, and invocations take locks, and each lock is a `Holdable`.
  'lib/core/holdable': ['lib/core'],
};

export const isSource = (path: string) => /^(lib|functions|tools|infra)\//.test(path);
export const isPage = (path: string) => /\.md$|^llms\.txt$/.test(path);
const isTest = (path: string) => /^test\/.*\.test\.ts$/.test(path);

/** True for a test file of `npm test`. */
export function isFast(path: string): boolean {
  return isTest(path) && !/\.slow\.test\.ts$|^test\/release\/compatibility\//.test(path);
}

/** Chooses the tests for a file that is changed, new, or deleted. Some of them may be slow. */
export function choose(path: string, tree: Tree): Choice {
  if (isPage(path)) return some(findGuards(path, tree));
  const rules = { reason: 'rules for all code', tests: READERS.programs };
  if (isTest(path) || PLANTED_BUGS.test(path)) return some([...findGuards(path, tree), rules]);
  if (CONFIGURATION.test(path)) return everything('it may be configuration');
  if (SHARED_TEST_CODE.test(path)) return everything('it is shared test code');

  const guards = findGuards(path, tree);
  if (isSource(path) && !guards.some(({ tests, isHint }) => !isHint && tests.some(isFast))) {
    return everything('no fast test is known to guard it');
  }
  return guards.length > 0 ? some([...guards, rules]) : everything('no test is known to use it');
}

/** Finds the fast and slow tests of a file, the closest first, even if its change runs everything. */
export function findGuards(path: string, tree: Tree): Guard[] {
  return listGuards(path, tree).filter(({ tests }) => tests.length > 0);
}

/** Lists each test file of some choices once. A choice of everything has no list. */
export function testsOf(choices: readonly Choice[]): string[] {
  const guards = choices.flatMap((choice) => (choice.kind === 'some' ? choice.guards : []));
  return [...new Set(guards.flatMap(({ tests }) => tests))].sort();
}

/** Lists the tests in `test/unit` of a source's feature, or of its folder if it is in no feature. */
export function testsOfFeature(path: string, tree: Tree): string[] {
  return testsBelow(featureOf(path), tree);
}

function listGuards(path: string, tree: Tree): Guard[] {
  if (isPage(path)) return guardsOfPage(path, tree);
  if (isTest(path)) {
    return [{ reason: 'the test itself', tests: listTests(tree).filter((test) => test === path) }];
  }
  if (PLANTED_BUGS.test(path)) return [guardOfBugList(path, tree)];
  if (isSource(path)) return guardsOfSource(path, tree);
  return [guardOfImporters(path, tree), guardOfNamers(path, tree)];
}

function guardsOfPage(path: string, tree: Tree): Guard[] {
  // Many tests have the word `test` as a string, and none reads the pages of that folder.
  const places = [path, ...foldersAbove(path).filter((folder) => folder !== 'test')];
  const readers = testsWith(tree, (program) => places.some((place) => names(program, place)));
  return [
    { reason: 'tests that name it, or search its folder', tests: readers },
    { reason: 'rules for all pages', tests: READERS.pages },
  ];
}

function guardOfBugList(path: string, tree: Tree): Guard {
  const list = tree.programs.find((program) => program.path === path);
  const bugs = tree.bugs.filter(({ name }) => list?.strings.has(name));
  return guardOfBugs(bugs, tree);
}

function guardsOfSource(path: string, tree: Tree): Guard[] {
  const importers = tree.programs
    .filter((program) => isSource(program.path) && program.imports.has(path))
    .map((program) => program.path);
  const near = unitTestsOf(path, tree);
  const own = near.filter((test) => posix.dirname(test) === mirrorOf(posix.dirname(path)));
  const ofImporters = new Set(importers.flatMap((importer) => unitTestsOf(importer, tree)));
  // A bug whose text is gone could have been in any changed file.
  const bugs = tree.bugs.filter((bug) => bug.path === path || bug.path === undefined);
  return [
    { reason: 'unit tests of its folder', tests: own },
    guardOfBugs(bugs, tree),
    guardOfImporters(path, tree),
    {
      reason: 'other unit tests near it',
      tests: near.filter((test) => !own.includes(test)),
    },
    {
      reason: 'unit tests of the features that import it',
      tests: [...ofImporters].filter((test) => !near.includes(test)),
    },
    guardOfNamesakes(path, tree),
    guardOfNamers(path, tree),
  ];
}

/** The unit tests of a source's feature, or of the nearest folder above it that has fast tests. */
function unitTestsOf(path: string, tree: Tree): string[] {
  const feature = featureOf(path);
  const nearest = (TESTED_WITH[feature] ?? [feature]).flatMap((folder) => testsBelow(folder, tree));
  if (nearest.some(isFast)) return nearest;
  const above = foldersAbove(feature).map((folder) => testsBelow(folder, tree));
  return above.find((tests) => tests.some(isFast)) ?? nearest;
}

function featureOf(path: string): string {
  return FEATURE.exec(path)?.[0] ?? posix.dirname(path);
}

/** `test/unit` has the folders of `lib` at its top, so `lib` itself mirrors to no folder with tests. */
function mirrorOf(folder: string): string {
  return `test/unit/${folder.replace(/^lib\//, '')}`;
}

function testsBelow(folder: string, tree: Tree): string[] {
  const beginning = `${mirrorOf(folder)}/`;
  return listTests(tree).filter((test) => test.startsWith(beginning));
}

/** Finds `conformance/config.suite.test.ts` for `lib/config/read/reader.ts`. */
function guardOfNamesakes(path: string, tree: Tree): Guard {
  const folders = posix.dirname(path).split('/');
  const tests = listTests(tree)
    .filter((test) => !test.startsWith('test/unit/'))
    .filter((test) => folders.includes(posix.basename(test).replace(/\..*/, '')));
  return { reason: 'tests named after its folder', tests, isHint: true };
}

/** A test gets the library from `loadLibrary`, so its imports don't show what it tests. Its bugs do. */
function guardOfBugs(bugs: Tree['bugs'], tree: Tree): Guard {
  const namesOne = ({ path, strings }: Program) =>
    !PLANTED_BUGS.test(path) && bugs.some(({ name }) => strings.has(name));
  return { reason: 'tests of its planted bugs', tests: testsWith(tree, namesOne) };
}

function guardOfImporters(path: string, tree: Tree): Guard {
  const tests = testsWith(tree, (program) => loads(program, path));
  return { reason: 'tests that import it', tests };
}

/** Finds tests that read or bundle a file, also if a template supplies the end of its path. */
function guardOfNamers(path: string, tree: Tree): Guard {
  const folders = foldersAbove(path).filter((folder) => folder.startsWith(featureOf(path)));
  const texts = [path, ...folders.map((folder) => `${folder}/$`)];
  const tests = testsWith(tree, (program) => texts.some((text) => names(program, text)));
  return { reason: 'tests that name its path', tests, isHint: true };
}

/** Lists the tests that match, or that use a helper that does, through any number of helpers. */
function testsWith(tree: Tree, matches: (program: Program) => boolean): string[] {
  // Through the package's entry points, every test would import every source.
  const programs = tree.programs.filter(({ path }) => !isSource(path));
  const found = new Set(programs.filter(matches).map(({ path }) => path));
  for (const path of found) {
    if (isTest(path)) continue;
    const users = programs.filter((program) => loads(program, path) || names(program, path));
    for (const user of users) found.add(user.path);
  }
  return [...found].filter(isTest).sort();
}

/** The loader of planted bugs names most sources, and most tests import it. */
function names({ path, strings }: Program, text: string): boolean {
  return strings.has(text) && (isTest(path) || !path.startsWith('test/mutation/'));
}

function loads({ imports, reexports }: Program, path: string): boolean {
  return imports.has(path) || reexports.has(path);
}

function listTests({ programs }: Tree): string[] {
  return programs.map(({ path }) => path).filter(isTest);
}

/** Lists the folders of a path, the nearest first. */
function foldersAbove(path: string): string[] {
  const folder = posix.dirname(path);
  return folder === '.' ? [] : [folder, ...foldersAbove(folder)];
}

function some(guards: readonly Guard[]): Choice {
  return { kind: 'some', guards };
}

function everything(reason: string): Choice {
  return { kind: 'everything', reason };
}
