import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { findChanges } from './changes.ts';

let top: string;
/** The repository that the helpers work in. */
let root: string;

const git = (...words: string[]) => execFileSync('git', words, { cwd: root, stdio: 'pipe' });
const write = (name: string, text = name) => writeFileSync(join(root, name), text);

function commit(...names: string[]): void {
  for (const name of names) write(name);
  git('add', '--all');
  git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-m', 'A change');
}

function clone(...options: string[]): void {
  git('clone', ...options, `file://${root}`, join(top, 'clone'));
  root = join(top, 'clone');
}

function changed(): readonly string[] | string {
  const changes = findChanges(root);
  return changes.kind === 'known' ? changes.paths : changes.reason;
}

beforeEach(() => {
  // The user's own settings could sign the commits, or run hooks.
  vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null');
  top = mkdtempSync(join(tmpdir(), 'holdfast-changes-'));
  root = join(top, 'origin');
  mkdirSync(root);
  git('init', '--initial-branch=main');
  write('.gitignore', 'ignored');
  commit('edited', 'deleted', 'renamed', 'untouched');
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(top, { recursive: true });
});

describe('the changed files', () => {
  it('are those of every kind, but none that main has gained since', () => {
    git('branch', 'work');
    commit('later-on-main');
    git('switch', 'work');
    commit('committed');
    write('staged');
    git('add', 'staged');
    git('mv', 'renamed', 'with-new-name');
    write('edited', 'other');
    rmSync(join(root, 'deleted'));
    write('new "☃"');
    write('ignored');
    expect(changed()).toEqual([
      ...['committed', 'deleted', 'edited', 'new "☃"'],
      ...['renamed', 'staged', 'with-new-name'],
    ]);
  });

  it('are found in a clone that has only origin/main', () => {
    clone();
    git('switch', '--create', 'work');
    git('branch', '--delete', 'main');
    commit('mine');
    expect(changed()).toEqual(['mine']);
  });

  it("leave out what a fork's stale main lacks", () => {
    git('branch', 'stale');
    commit('upstream');
    clone('--origin', 'upstream');
    git('switch', '--create', 'work');
    git('branch', '--force', 'main', 'upstream/stale');
    commit('mine');
    expect(changed()).toEqual(['mine']);
  });

  it('on main itself include the commits that the remote lacks', () => {
    clone();
    expect(changed()).toEqual([]);
    commit('mine');
    expect(changed()).toEqual(['mine']);
  });

  it('on main without a remote are the uncommitted ones', () => {
    write('mine');
    expect(changed()).toEqual(['mine']);
  });

  it.each([
    ['--no-single-branch', 'git fetch --unshallow'],
    ['--single-branch', 'git fetch origin main:main'],
  ])('are unknown in a shallow clone with %s, until its advice is followed', (option, advice) => {
    git('switch', '--create', 'work');
    commit('mine');
    clone('--depth=1', option);
    expect(changed()).toContain(advice);
    git('fetch', 'origin', 'main:main');
    expect(changed()).toContain('git fetch --unshallow');
    git('fetch', '--unshallow');
    expect(changed()).toEqual(['mine']);
  });

  it('alter imports if a line has one, or if a file is new', () => {
    write('edited', 'a + b');
    expect(findChanges(root)).toMatchObject({ altersImports: false });
    write('edited', "} from './other.ts';");
    expect(findChanges(root)).toMatchObject({ altersImports: true });
    git('restore', 'edited');
    write('new');
    expect(findChanges(root)).toMatchObject({ altersImports: true });
  });

  it("are unknown in a folder of another project's repository", () => {
    root = join(root, 'unpacked');
    mkdirSync(root);
    expect(changed()).toContain('not a repository');
  });

  it('are unknown without git', () => {
    vi.stubEnv('PATH', top);
    expect(changed()).toContain('git is missing');
  });
});
