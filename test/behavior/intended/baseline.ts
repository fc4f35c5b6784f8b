/**
 * The baseline of the freeze. It begins at the latest release, and moves on to the commit of each
 * intended change. Between those commits, and after the last, behavior must stay the same.
 */
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { extract, findCommit, hasChanged } from '../../support/git/commits.ts';
import {
  buildOnce,
  buildRelease,
  commitOf,
  LATEST_RELEASE,
  type Release,
} from '../../support/git/releases.ts';
import { RECORD_PATH } from '../rows.ts';
import { checkDeclarations, type Division, divideHistory } from './declarations.ts';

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

/** Returns the version that `head` must behave like, which is the working tree if it is left out. */
export function baselineOf(head?: string): Release | Commit {
  return versionOf(divisionOf(head).baseline);
}

/** Returns the stretches that end before an intended change in the history of `head`. */
export function stretchesOf(head?: string): Stretch[] {
  const changed = divisionOf(head).spans.filter(({ from, to }) => hasChanged(from, to, LIBRARY));
  // Branches that have merged each other share a stretch.
  const distinct = new Map(changed.map((span) => [`${span.from}..${span.to}`, span]));
  return Array.from(distinct.values(), ({ from, to }) => ({ from: versionOf(from), to: `@${to}` }));
}

function divisionOf(head: string | undefined): Division {
  const division = divideHistory(commitOf(LATEST_RELEASE), head ?? 'HEAD');
  if (head === undefined) checkDeclarations(division);
  return division;
}

function versionOf(commit: string): Release | Commit {
  return commit === hashOf(LATEST_RELEASE) ? LATEST_RELEASE : `@${commit}`;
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
