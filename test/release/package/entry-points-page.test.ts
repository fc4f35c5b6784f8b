import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, test } from 'vitest';

test('the page of entry points lists each import path of the package once', () => {
  const manifest: { name: string; exports: object } = JSON.parse(
    readFileSync('package.json', 'utf8'),
  );
  const exported = Object.keys(manifest.exports)
    .filter((subpath) => subpath !== './package.json')
    .map((subpath) => posix.join(manifest.name, subpath));
  const listed = readFileSync('docs/reference/entry-points.md', 'utf8').match(/(?<=^\| `)[^`]+/gm);
  expect(listed?.sort()).toEqual(exported.sort());
});
