/** Builds and loads the library of a commit. */
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import type { Library } from '../../mutation/load.ts';
import { extract, findCommit } from '../../support/git/commits.ts';
import { buildOnce } from '../../support/git/releases.ts';
import { loadPackage } from '../load-package.ts';

const SOURCES = ['lib', 'functions', 'infra', 'scripts', 'package.json', 'tsconfig.json'];

const libraries = new Map<string, Library>();

/** Builds a commit unless it is built already, and returns its folder. */
export function buildCommit(revision: string): string {
  const commit = findCommit(revision);
  return buildOnce(resolve('.build/commits', commit), (cwd) => {
    extract(commit, SOURCES, cwd);
    execFileSync(process.execPath, ['scripts/build-library.mjs', 'dist'], { cwd });
  });
}

export function libraryOf(revision: string): Library {
  const library = libraries.get(revision) ?? loadPackage(buildCommit(revision));
  libraries.set(revision, library);
  return library;
}
