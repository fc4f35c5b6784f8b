/** Questions to the history of this repository. */
import { execFileSync, spawnSync } from 'node:child_process';

/** Returns the abbreviated hash of a revision, such as `1a2b3c4d^`. */
export function findCommit(revision: string): string {
  const { status, stdout } = git('rev-parse', '--verify', '--short=8', `${revision}^{commit}`);
  if (status === 0) return stdout.trim();
  throw new Error(`This clone has no commit ${revision}: run \`git fetch --unshallow\`.`);
}

/** Writes files of a commit into `folder`. */
export function extract(commit: string, paths: readonly string[], folder: string): void {
  const words = ['archive', findCommit(commit), ...paths];
  const input = execFileSync('git', words, { maxBuffer: 1 << 28 });
  execFileSync('tar', ['-x'], { cwd: folder, input });
}

function git(...words: string[]) {
  return spawnSync('git', words, { encoding: 'utf8' });
}
