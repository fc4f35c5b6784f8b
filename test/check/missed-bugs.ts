import { bugsWithoutControl, type Report } from '../mutation/coverage.ts';
import { choose, isFast, testsOf } from './choose.ts';
import { pathInRepository } from './given-file.ts';
import type { Tree } from './tree.ts';

/** A report of `npm test`, with the absolute path of each test file. */
export interface ReportOfFiles {
  readonly testResults: readonly (Report['testResults'][number] & { readonly name: string })[];
}

/**
 * Lists the planted bugs that a run of `npm test` has found, and those among them that no test would
 * find that `npm run check` chooses for the bug's file.
 */
export function findMissedBugs({ testResults }: ReportOfFiles, tree: Tree, root = '.') {
  const names = tree.bugs.map(({ name }) => name);
  const unfound = bugsWithoutControl(names, [{ testResults }]);
  const found = tree.bugs.filter(({ name }) => !unfound.includes(name));
  const missed = [...new Set(found.map(({ path }) => path))].flatMap((path) => {
    const bugs = found.filter((bug) => bug.path === path).map(({ name }) => name);
    if (path === undefined) return bugs;
    const choice = choose(path, tree);
    if (choice.kind === 'everything') return [];
    const tests = testsOf([choice]).filter(isFast);
    const chosen = testResults.filter(({ name }) => tests.includes(pathInRepository(name, root)));
    return bugsWithoutControl(bugs, [{ testResults: chosen }]);
  });
  return { found: found.map(({ name }) => name), missed };
}
