import { spawnSync } from 'node:child_process';
import { VERSION } from '../../../../lib/core/util/copies.ts';

/** Names the version and the commit of a clone, so that a report says which code it has checked. */
export function describeCheckout(folder: string = process.cwd()): string {
  // Without `--git-dir`, a download inside another repository would get that repository's commit.
  const git = (...words: string[]) =>
    spawnSync('git', ['--git-dir=.git', ...words], { cwd: folder, encoding: 'utf8' });
  const head = git('rev-parse', 'HEAD');
  if (head.status !== 0) return `Holdfast ${VERSION}, commit unknown`;
  const isChanged = git('status', '--porcelain', '--untracked-files=no').stdout !== '';
  const changes = isChanged ? ' with uncommitted changes' : '';
  return `Holdfast ${VERSION}, commit ${head.stdout.trim()}${changes}`;
}
