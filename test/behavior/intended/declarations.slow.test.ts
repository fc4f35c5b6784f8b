/** Plays GitHub's ways to merge in a repository whose library is a folder of empty files. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { checkDeclarations, DECLARATIONS, divideHistory } from './declarations.ts';

const project = process.cwd();
let folder = '';
let release = '';

function git(...words: string[]): string {
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  const env = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: '1' };
  return execFileSync('git', [...identity, ...words], { env, stdio: 'pipe' })
    .toString()
    .trim();
}

function write(path: string, text = ''): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

function commit(path: string): void {
  write(path);
  git('add', '.');
  git('commit', '-m', path);
}

const change = (name: string) => commit(`lib/${name}`);

function declaredChange(name: string): void {
  write(`${DECLARATIONS}/${name}.md`, 'A write was lost.');
  change(name);
}

/** Returns the changes that a comparison would find between two commits that must be alike. */
function unexcused(): string[] {
  const division = divideHistory(release, 'HEAD');
  checkDeclarations(division);
  const spans = [...division.spans, { from: division.baseline, to: 'HEAD' }];
  const found = spans.map(({ from, to }) => git('diff', '--name-only', from, to, '--', 'lib'));
  return [...new Set(found.flatMap((paths) => paths.split('\n')))].filter(Boolean).sort();
}

/** Makes commits on a branch, and then other commits on main. */
function diverge(onBranch: () => void, onMain: () => void): void {
  git('switch', '-c', 'topic');
  onBranch();
  git('switch', 'main');
  onMain();
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
  process.chdir(folder);
  git('init', '-b', 'main');
  change('released');
  release = git('rev-parse', 'HEAD');
});

afterEach(() => {
  process.chdir(project);
  rmSync(folder, { recursive: true });
});

const WAYS_TO_MERGE = {
  'a squash': () => {
    git('merge', '--squash', 'topic');
    git('commit', '-m', 'Squashed');
  },
  'a rebase': () => {
    git('rebase', 'main', 'topic');
    git('switch', 'main');
    git('merge', '--ff-only', 'topic');
  },
  'a merge commit': () => git('merge', '--no-ff', '--no-edit', 'topic'),
  'a merge of a branch that has merged main': () => {
    git('switch', 'topic');
    git('merge', '--no-edit', 'main');
    git('switch', 'main');
    git('merge', '--no-ff', '--no-edit', 'topic');
  },
};

describe.each(Object.entries(WAYS_TO_MERGE))('after %s', (way, merge) => {
  test('declared changes of the branch and of main are excused', () => {
    diverge(
      () => {
        commit('test/repair');
        declaredChange('repair');
        commit('docs/repair');
      },
      () => declaredChange('other'),
    );
    merge();
    git('branch', '-D', 'topic');
    expect(unexcused()).toEqual([]);
  });

  test('undeclared changes of main are found, before and after the declared one', () => {
    diverge(
      () => declaredChange('repair'),
      () => change('before'),
    );
    merge();
    change('after');
    expect(unexcused()).toEqual(['lib/after', 'lib/before']);
  });

  test("undeclared changes of the branch are found, unless they share the repair's commit", () => {
    diverge(
      () => {
        change('before');
        declaredChange('repair');
        change('after');
      },
      () => declaredChange('other'),
    );
    merge();
    expect(unexcused()).toEqual(way === 'a squash' ? [] : ['lib/after', 'lib/before']);
  });

  test('a branch that declares nothing is excused by nothing', () => {
    diverge(
      () => change('undeclared'),
      () => declaredChange('other'),
    );
    merge();
    expect(unexcused()).toEqual(['lib/undeclared']);
  });
});

test('a commit that only rewords a reason is not excused', () => {
  declaredChange('repair');
  write(`${DECLARATIONS}/repair.md`, 'Two writes were lost.');
  change('undeclared');
  expect(unexcused()).toEqual(['lib/undeclared']);
});

test('the revert of an intended change needs a declaration of its own', () => {
  declaredChange('repair');
  git('revert', '--no-edit', 'HEAD');
  expect(unexcused()).toEqual(['lib/repair']);
  write(`${DECLARATIONS}/revert.md`, 'The repair did harm.');
  git('add', '.');
  git('commit', '--amend', '--no-edit');
  expect(unexcused()).toEqual([]);
});

test('a declaration without a reason is refused', () => {
  commit(`${DECLARATIONS}/repair.md`);
  expect(unexcused).toThrow('repair.md needs a reason');
});

test('a declaration that is not committed is refused', () => {
  write(`${DECLARATIONS}/repair.md`, 'A write was lost.');
  expect(unexcused).toThrow('Commit it together with its change');
});

test('a declaration of a released change is refused', () => {
  declaredChange('repair');
  release = git('rev-parse', 'HEAD');
  expect(unexcused).toThrow('delete it if that change is released');
});

test('a shallow clone gets the advice to fetch, which helps', () => {
  change('undeclared');
  declaredChange('repair');
  git('clone', '--depth', '1', pathToFileURL(folder).href, 'shallow');
  process.chdir('shallow');
  expect(unexcused).toThrow('run `git fetch --unshallow`');
  git('fetch', '--unshallow');
  expect(unexcused()).toEqual(['lib/undeclared']);
});
