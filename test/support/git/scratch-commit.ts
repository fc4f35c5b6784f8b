import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Fixed, so that the same change has the same hash, and is built only once. */
const IDENTITY = { NAME: 'test', EMAIL: 'test@example.com', DATE: '2026-01-01T00:00:00Z' };

/**
 * Returns the hash of a new commit on top of `parent`. No branch has that commit, and neither the
 * index nor the working tree is touched.
 *
 * @param files by its path, the text of a new file, or a function that changes an existing one
 */
export function scratchCommit(
  parent: string,
  files: Readonly<Record<string, string | ((source: string) => string)>>,
): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-index-'));
  const env: NodeJS.ProcessEnv = { ...process.env, GIT_INDEX_FILE: join(folder, 'index') };
  for (const [name, value] of Object.entries(IDENTITY)) {
    env[`GIT_AUTHOR_${name}`] = value;
    env[`GIT_COMMITTER_${name}`] = value;
  }
  const git = (words: string[], input?: string) =>
    execFileSync('git', words, { env, input, encoding: 'utf8' });
  try {
    git(['read-tree', parent]);
    for (const [path, change] of Object.entries(files)) {
      const text = typeof change === 'string' ? change : change(git(['show', `${parent}:${path}`]));
      const blob = git(['hash-object', '-w', '--stdin'], text).trim();
      git(['update-index', '--add', '--cacheinfo', `100644,${blob},${path}`]);
    }
    const tree = git(['write-tree']).trim();
    return git(['commit-tree', '--no-gpg-sign', '-p', parent, '-m', 'A control', tree]).trim();
  } finally {
    rmSync(folder, { recursive: true });
  }
}
