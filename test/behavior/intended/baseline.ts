/**
 * The baseline of the freeze. It begins at the latest release, and moves on to the commit of each
 * intended change. Between those commits, and after the last, behavior must stay the same.
 */
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { extract, findCommit, hasChanged, isAncestor } from '../../support/git/commits.ts';
import {
  buildOnce,
  buildRelease,
  commitOf,
  LATEST_RELEASE,
  type Release,
} from '../../support/git/releases.ts';
import { RECORD_PATH } from '../rows.ts';
import { INTENDED, type IntendedChange } from './changes.ts';

/** A commit as a version, such as `@1a2b3c4d`. */
export type Commit = `@${string}`;

/** A release, a commit, or the last of those that may have changed behavior. */
export type Built = Release | Commit | 'baseline';

/** A part of the history that has changed the library, and must not have changed its behavior. */
export interface Stretch {
  readonly from: Release | Commit;
  readonly to: Commit;
}

/** What decides the behavior of the built library. */
const LIBRARY = ['lib', 'functions', 'scripts/build-library.mjs'];
/** What the build of the library and the record of behavior read besides. */
const SOURCES = [...LIBRARY, 'package.json', 'tsconfig.json', 'infra', RECORD_PATH];

export function isCommit(version: string): version is Commit {
  return version.startsWith('@');
}

export function hashOf(version: Release | Commit): string {
  return findCommit(isCommit(version) ? version.slice(1) : commitOf(version));
}

/** Returns the version that the working tree must behave like. */
export function baselineOf(changes: readonly IntendedChange[] = INTENDED): Release | Commit {
  const last = changes.at(-1);
  return last === undefined ? LATEST_RELEASE : `@${last.commit}`;
}

/**
 * Returns the stretches from each baseline to the parent of the next intended change.
 *
 * @param head the commit whose history must have the changes
 * @throws for a change without a reason, out of order, or outside that history
 */
export function stretchesOf(
  changes: readonly IntendedChange[] = INTENDED,
  head = 'HEAD',
): Stretch[] {
  return changes.flatMap(({ commit, reason }, index): Stretch[] => {
    const refuse = (problem: string) =>
      new Error(`The intended change ${commit} ${problem}: see test/behavior/intended/README.md.`);
    if (reason.trim() === '') throw refuse('needs a reason');
    // A branch or a tag would move, and take every later change along.
    if (!/^[0-9a-f]{8,40}$/.test(commit)) throw refuse('must be named by its hash');
    if (!isAncestor(commit, head)) throw refuse(`is not in the history of ${head}`);
    const from = baselineOf(changes.slice(0, index));
    const parent = findCommit(`${commit}^`);
    if (!isAncestor(hashOf(from), parent)) throw refuse(`doesn't come after ${from}`);
    return hasChanged(hashOf(from), parent, LIBRARY) ? [{ from, to: `@${parent}` }] : [];
  });
}

/** Builds a version unless it is built already, and returns its folder. */
export function folderOf(version: Built): string {
  if (version === 'baseline') return folderOf(baselineOf());
  return isCommit(version) ? buildCommit(version) : buildRelease(version);
}

function buildCommit(version: Commit): string {
  const commit = hashOf(version);
  return buildOnce(resolve('.build/commits', commit), (cwd) => {
    extract(commit, SOURCES, cwd);
    execFileSync(process.execPath, ['scripts/build-library.mjs', 'dist'], { cwd });
  });
}
