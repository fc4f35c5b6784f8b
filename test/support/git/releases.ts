import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { IS_SHORT_BUILD } from '../runner/short-build.ts';
import { extract } from './commits.ts';

/**
 * Commits of the releases that today's code stays compatible with, the oldest first. A new line here
 * adds a release to `.ci/checks/compatibility`, the simulator, the proof and the benchmarks.
 */
const COMMITS = {
  '1.0.0-rc.1': 'f389e70',
  '1.0.0-rc.2': '4f90b189',
  '1.0.0-rc.3': '87f0eb2f',
  '1.0.0-rc.4': '948c3009',
  '1.0.0-rc.5': '8ec528ce',
  '1.0.0-rc.6': '14dd11f2',
  '1.0.0-rc.7': 'c78c2d65',
  '1.0.0-rc.8': 'eb3bd557',
  '1.0.0-rc.9': '586c3fc6',
  '1.0.0-rc.10': 'a96993bf',
  '1.0.0-rc.11': 'b2dc2e27',
  '1.0.0-rc.12': 'a4ac0703',
  '1.0.0-rc.13': 'e8721acf',
  '1.0.0-rc.14': '28f32c69',
  '1.0.0-rc.15': 'ee9fb634',
  '1.0.0-rc.16': 'c53aba5c',
  '1.0.0-rc.17': '65e9fa68',
  '1.0.0-rc.18': 'bc5bcf9c',
  '1.0.0-rc.19': 'd65edde1',
  '1.0.0-rc.20': '94f34fff',
  '1.0.0-rc.21': '0fde503d',
} as const;

/** Has row format 0, so it can't share a table with the others. Its tables are migrated. */
const FORMAT_0_COMMITS = { '0.1.0': 'bb0d474' } as const;

export type Release = keyof typeof COMMITS;

export const RELEASES = Object.keys(COMMITS) as readonly Release[];
export const LATEST_RELEASE = RELEASES.at(-1) as Release;
/** The releases that the compatibility check compares today's package with. */
export const COMPARED_RELEASES = IS_SHORT_BUILD ? [LATEST_RELEASE] : RELEASES;

export function commitOf(release: Release | keyof typeof FORMAT_0_COMMITS): string {
  return { ...COMMITS, ...FORMAT_0_COMMITS }[release];
}

/**
 * Builds a release from git history, and returns the folder with its sources and its `dist/`. That
 * is below `.build/`, so the release finds this repository's tools and peers.
 */
export function buildRelease(release: Release | keyof typeof FORMAT_0_COMMITS): string {
  const commit = commitOf(release);
  return buildOnce(resolve('.build/releases', commit), (cwd) => {
    extract(commit, [':!biome.json'], cwd);
    execFileSync('npm', ['run', '--silent', 'build'], { cwd, stdio: ['ignore', 2, 2] });
  });
}

/** Returns `folder`, and first lets `build` fill it if it doesn't exist. */
export function buildOnce(folder: string, build: (emptyFolder: string) => void): string {
  if (existsSync(folder)) return folder;
  mkdirSync(dirname(folder), { recursive: true });
  // Renamed when complete, so that an interrupted build is never taken for a release.
  const partial = mkdtempSync(`${folder}-`);
  try {
    build(partial);
    if (!existsSync(folder)) renameSync(partial, folder);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return folder;
}
