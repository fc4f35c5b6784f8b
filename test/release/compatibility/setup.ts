import { buildRelease, LATEST_RELEASE } from '../../support/git/releases.ts';

/** Builds the latest release before the tests begin. Otherwise each worker would build it at once. */
export function setup(): void {
  buildRelease(LATEST_RELEASE);
}
