/** Questions to the history of this repository. */
import { execFileSync, spawnSync } from 'node:child_process';

/** Returns the abbreviated hash of a revision, such as `1a2b3c4d^`. */
export function findCommit(revision: string): string {
  const { status, stdout } = git('rev-parse', '--verify', '--short=8', `${revision}^{commit}`);
  if (status === 0) return stdout.trim();
  throw new Error(`This clone has no commit ${revision}: run \`git fetch --unshallow\`.`);
}

/** Also true if both are the same commit, and false if this clone lacks one. */
export function isAncestor(earlier: string, later: string): boolean {
  return git('merge-base', '--is-ancestor', earlier, later).status === 0;
}

/** A commit and its parents, as abbreviated hashes. Only a merge has several parents. */
export interface Lineage {
  readonly commit: string;
  readonly parents: readonly string[];
}

/** Lists the commits that `head` has and `known` lacks, along first parents, the oldest first. */
export function mainlineOf(known: string, head: string): Lineage[] {
  const options = ['--first-parent', '--reverse', '--abbrev=8', '--format=%h %p'];
  return linesOf('log', '--no-show-signature', ...options, `${known}..${head}`).map((line) => {
    const [commit = '', ...parents] = line.split(' ');
    return { commit, parents };
  });
}

/** Lists the files below `folder` that `to` has and `from` lacks. */
export function addedFiles(from: string, to: string, folder: string): string[] {
  return linesOf('diff-tree', '-r', '--name-only', '--diff-filter=A', from, to, '--', folder);
}

export function hasChanged(from: string, to: string, paths: readonly string[]): boolean {
  return git('diff', '--quiet', from, to, '--', ...paths).status !== 0;
}

/** Writes files of a commit into `folder`. */
export function extract(commit: string, paths: readonly string[], folder: string): void {
  const words = ['archive', findCommit(commit), ...paths];
  const input = execFileSync('git', words, { maxBuffer: 1 << 28 });
  execFileSync('tar', ['-x'], { cwd: folder, input });
}

function linesOf(...words: string[]): string[] {
  const output = execFileSync('git', ['-c', 'core.quotePath=false', ...words], {
    encoding: 'utf8',
  });
  return output.split('\n').filter((line) => line !== '');
}

function git(...words: string[]) {
  return spawnSync('git', words, { encoding: 'utf8' });
}
