import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Fixed, so that the same change has the same hash, and is built only once. */
const IDENTITY = { NAME: 'test', EMAIL: 'test@example.com', DATE: '2026-01-01T00:00:00Z' };

/**
 * Returns the hash of a new commit that changes one file of `parent`. No branch has that commit, and
 * neither the index nor the working tree is touched.
 */
export function scratchCommit(
  parent: string,
  path: string,
  change: (source: string) => string,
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
    const source = change(git(['show', `${parent}:${path}`]));
    const blob = git(['hash-object', '-w', '--stdin'], source).trim();
    git(['read-tree', parent]);
    git(['update-index', '--cacheinfo', `100644,${blob},${path}`]);
    const tree = git(['write-tree']).trim();
    return git(['commit-tree', '--no-gpg-sign', '-p', parent, '-m', 'A control', tree]).trim();
  } finally {
    rmSync(folder, { recursive: true });
  }
}
