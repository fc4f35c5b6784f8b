import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { apiSurface, removedFrom } from './api-surface.ts';
import { load, RC1, TODAY } from './releases.ts';

const surface = apiSurface(RC1);

describe('the API of 1.0.0-rc.1', { timeout: 200_000 }, () => {
  it('keeps every export, method, option, field and error code', () => {
    expect(removedFrom(TODAY, surface)).toEqual([]);
  });

  it('keeps every value that it exports at run time', () => {
    const { exports } = JSON.parse(readFileSync(join(RC1, 'package.json'), 'utf8'));
    for (const entry of Object.keys(exports).map((path) => path.slice(1))) {
      const today = load(TODAY, entry);
      expect(Object.keys(load(RC1, entry)).filter((name) => !(name in today))).toEqual([]);
    }
  });

  it('is found broken by a package that renames one of each', () => {
    const folder = mkdtempSync(`${RC1}-broken-`);
    onTestFinished(() => rmSync(folder, { recursive: true }));
    for (const path of ['dist', 'package.json']) {
      cpSync(join(RC1, path), join(folder, path), { recursive: true });
    }
    const renamed = /\b(isHoldfastError|beginInvocation|closeTimeoutMs|name-taken)\b/g;
    for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      if (!file.endsWith('.d.ts')) continue;
      const path = join(folder, file);
      writeFileSync(path, readFileSync(path, 'utf8').replace(renamed, '$1_'));
    }
    expect(removedFrom(folder, surface)).toEqual(
      expect.arrayContaining([
        '. isHoldfastError',
        '. Holdfast.beginInvocation',
        '. HoldfastOptions.closeTimeoutMs',
        ". HoldfastErrorCode = 'name-taken'",
      ]),
    );
  });
});
