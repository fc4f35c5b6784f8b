import { buildRelease, COMPARED_RELEASES } from '../../support/git/releases.ts';

/** Builds the releases before the tests begin. Otherwise each worker would build them at once. */
export function setup(): void {
  for (const release of COMPARED_RELEASES) buildRelease(release);
}
