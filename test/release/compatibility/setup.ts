import { folderOf, stretchesOf } from '../../behavior/intended/baseline.ts';
import { buildRelease, COMPARED_RELEASES } from '../../support/git/releases.ts';

/** Builds the releases before the tests begin. Otherwise each worker would build them at once. */
export function setup(): void {
  for (const release of COMPARED_RELEASES) buildRelease(release);
  for (const { from, to } of stretchesOf()) for (const version of [from, to]) folderOf(version);
  folderOf('baseline');
}
