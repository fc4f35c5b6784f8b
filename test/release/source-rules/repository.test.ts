import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { BUNDLED } from '../../../scripts/build-library.mjs';
import { checkAmbient } from './ambient.ts';
import { checkDeadFiles, type Entries, entrySources } from './dead-files.ts';
import { checkDocComments } from './doc-comments.ts';
import { checkImports } from './imports.ts';
import { checkLeftovers } from './leftovers.ts';
import { checkLock, checkManifest, type Lock, type Manifest } from './manifest.ts';
import { checkPeers } from './peers.ts';
import { checkPurity } from './purity.ts';
import { isProduct, readRepository } from './source.ts';

const files = readRepository();
const library = files.filter(({ path }) => isProduct(path));
const manifest = readJson('package.json') as Manifest & Entries;

describe('the repository', () => {
  it('has files to check', () => {
    // All rules below pass for an empty list.
    expect(library.length).toBeGreaterThan(20);
  });

  it('imports each package only where it belongs', () => {
    expect(checkImports(files)).toEqual([]);
  });

  it('keeps decisions free of input and output', () => {
    expect(checkPurity(files)).toEqual([]);
  });

  it('uses clocks, timers and random numbers only in util', () => {
    expect(checkAmbient(files)).toEqual([]);
  });

  it('backs off only in the retry loop', () => {
    const users = library.filter(({ imports }) =>
      imports.some(({ target, typeOnly }) => target?.endsWith('/backoff.ts') && !typeOnly),
    );
    expect(users.map(({ path }) => path)).toEqual(['lib/table/retry-loop.ts']);
  });

  it('has no leftovers', () => {
    expect(checkLeftovers(files)).toEqual([]);
  });

  it('has no unused files in the library', () => {
    const entries = [...entrySources(manifest), 'tools/cli/main.ts', 'tools/console/page/page.tsx'];
    expect(checkDeadFiles(files, entries)).toEqual([]);
  });

  it('documents every public symbol', () => {
    expect(checkDocComments(files, 'lib/index.ts')).toEqual([]);
  });

  it('has exact versions, and no run-time dependencies', () => {
    expect(checkManifest(manifest)).toEqual([]);
  });

  it('declares every package that the library imports', () => {
    const declared = [...Object.keys(manifest.peerDependencies ?? {}), ...BUNDLED];
    expect(checkPeers(files, declared)).toEqual([]);
  });

  it('has a lock file that installs anywhere', () => {
    expect(checkLock(readJson('package-lock.json') as Lock)).toEqual([]);
  });
});

function readJson(path: string): unknown {
  return JSON.parse(readFileSync(path, 'utf8'));
}
