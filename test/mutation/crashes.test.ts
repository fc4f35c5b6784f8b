import { afterEach, describe, expect, it } from 'vitest';
import { Call } from '../support/stage/call.ts';
import { expectBroken, expectFound, expectRejection } from './control.ts';
import { foundBugs } from './coverage.ts';
import { changeOf, type Library, loadChanged } from './load.ts';

const BUG = 'join-twice';
const REFUSAL = `the bug ${BUG} has crashed`;

/** Loads a library in which `proposeToken` does nothing but run `code`. */
function libraryWith(code: string): Promise<Library> {
  const find = 'export function proposeToken(';
  const replace = `${find}) { ${code} } function unused(`;
  const file = 'lib/core/hold/row/tokens.ts';
  const { path, source } = changeOf({ name: 'example', realBug: '', file, find, replace });
  return loadChanged(path, source);
}

/** A scenario that takes every outcome for a violation. */
async function ignoreErrors({ proposeToken }: Library): Promise<boolean> {
  await Promise.allSettled([Promise.resolve().then(proposeToken as () => unknown)]);
  return false;
}

describe('a crash of planted code', () => {
  // These tests name a bug, but are not its negative control.
  afterEach(() => foundBugs.clear());

  it.each([
    'return gone;',
    'try { Math.gone(); } catch {}',
    'return Promise.resolve().then((row) => ({ id: row.id })).catch(() => {});',
    'return new (class { async run() { for (const each of await 1); } })().run();',
  ])('is no finding, although the error is swallowed: %s', async (code) => {
    const library = await libraryWith(code);
    await expect(expectBroken(BUG, ignoreErrors(library))).rejects.toThrow(REFUSAL);
    expect(() => expectFound(BUG, 'two entries', 'two entries')).toThrow(REFUSAL);
    const check = Promise.reject(new Error('two entries'));
    await expect(expectRejection(BUG, check, 'two entries')).rejects.toThrow(REFUSAL);
    expect([...foundBugs]).toEqual([]);
  });

  it('is no finding in a report that has the expected words', () => {
    const report = 'result: row.token is not a function';
    expect(() => expectFound(BUG, report, 'token')).toThrow(REFUSAL);
  });

  it('is no finding as the cause of the expected rejection', async () => {
    const check = Promise.reject(new Error('no token', { cause: new ReferenceError() }));
    await expect(expectRejection(BUG, check, 'token')).rejects.toThrow(REFUSAL);
  });

  it('is no finding as the error of a call on the stage', async () => {
    const call = new Call(Promise.reject(new ReferenceError()));
    const isUpheld = Promise.resolve().then(() => call.error === undefined);
    await expect(expectBroken(BUG, isUpheld)).rejects.toThrow(REFUSAL);
  });

  it('differs from an error that is thrown on purpose', async () => {
    await expectBroken(BUG, ignoreErrors(await libraryWith("throw new TypeError('no luck');")));
    expect([...foundBugs]).toEqual([BUG]);
  });
});
