import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { apiSurface, findBreaks } from './api-surface.ts';
import { ALL_EARLIER, load, TODAY } from './releases.ts';

/** What is deprecated on purpose since the latest release. Each needs a public replacement. */
const NEWLY_DEPRECATED: readonly string[] = [];

describe.each(ALL_EARLIER)('the API of %s', { timeout: 200_000 }, (release, released) => {
  const surface = apiSurface(released);

  it('keeps every export, method, option, field and error code', () => {
    const { removed, required, deprecated } = findBreaks(TODAY, surface);
    expect(removed).toEqual([]);
    // Members that an earlier step has made required or deprecated are released, and stay so.
    if (release !== ALL_EARLIER.at(-1)?.[0]) return;
    expect(required).toEqual([]);
    expect(deprecated).toEqual(NEWLY_DEPRECATED);
  });

  it('keeps every value that it exports at run time', () => {
    const { exports } = JSON.parse(readFileSync(join(released, 'package.json'), 'utf8'));
    const modules = Object.keys(exports).filter((path) => path !== './package.json');
    for (const entry of modules.map((path) => path.slice(1))) {
      const today = load(TODAY, entry);
      expect(Object.keys(load(released, entry)).filter((name) => !(name in today))).toEqual([]);
    }
  });

  it('is found broken by a package that renames or deprecates one of each', () => {
    const folder = mkdtempSync(`${released}-broken-`);
    onTestFinished(() => rmSync(folder, { recursive: true }));
    for (const path of ['dist', 'package.json']) {
      cpSync(join(released, path), join(folder, path), { recursive: true });
    }
    const renamed =
      /\b(isHoldfastError|beginInvocation|closeTimeoutMs|name-taken|member(?=: string))\b/g;
    const marked = /\*\/(?=\s+(export declare function sequence\(|readonly heldBy:|release\())/g;
    for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      if (!file.endsWith('.d.ts')) continue;
      const path = join(folder, file);
      const text = readFileSync(path, 'utf8').replace(renamed, '$1_');
      writeFileSync(path, text.replace(marked, ' @deprecated */'));
    }
    const { removed, required, deprecated } = findBreaks(folder, surface);
    expect(removed).toEqual(
      expect.arrayContaining([
        '. isHoldfastError',
        '. Holdfast.beginInvocation',
        '. HoldfastOptions.closeTimeoutMs',
        ". HoldfastErrorCode = 'name-taken'",
      ]),
    );
    expect(required).toContain('./functions MemberDetail.member_');
    expect(deprecated).toEqual(
      expect.arrayContaining([
        './naming sequence',
        '. AcquireTimeoutError.heldBy',
        '. Hold.release',
      ]),
    );
  });
});
