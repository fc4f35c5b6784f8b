import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { runOrThrow } from '../../support/system/processes.ts';
import { makeProject } from '../../support/system/project-folder.ts';
import { listAllPages } from './markdown.ts';

const TARBALL = /\bholdfast-\S*\.tgz/g;
const LIBRARY = 'lib/core/util/copies.ts';

const read = (path: string) => readFileSync(path, 'utf8');
const { version, scripts } = JSON.parse(read('package.json'));
const pages = listAllPages().filter((path) => read(path).match(TARBALL));

function findOtherNames(folder: string, expected: string): string[] {
  return pages.flatMap((path) =>
    (read(join(folder, path)).match(TARBALL) ?? [])
      .filter((name) => name !== `holdfast-${expected}.tgz`)
      .map((name) => `${path}: ${name}`),
  );
}

test('every page names the tarball as `npm pack` does', () => {
  expect(findOtherNames('.', version)).toEqual([]);
});

test('`npm version` renames the tarball on every page, and commits those pages', async () => {
  const next = '999.0.0-trial.1';
  const added: string[] = scripts.version.split(' git add ')[1].split(' ');
  expect(added).toEqual(expect.arrayContaining([LIBRARY, ...pages]));
  const files = Object.fromEntries(added.map((path) => [path, read(path)]));
  const cwd = makeProject({ ...files, 'package.json': { version: next } });
  await runOrThrow(process.execPath, [resolve('scripts/write-version.mjs')], { cwd });
  expect(findOtherNames(cwd, next)).toEqual([]);
  expect(read(join(cwd, 'README.md')).replaceAll(`-${next}.tgz`, `-${version}.tgz`)).toBe(
    files['README.md'],
  );
});
