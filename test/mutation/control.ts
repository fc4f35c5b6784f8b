import { describe, expect, test } from 'vitest';
import { foundBugs } from './coverage.ts';
import { crashes, noteIfCrash } from './crashes.ts';
import { type Library, loadLibrary } from './load.ts';
import type { MutantName } from './mutants.ts';

/**
 * Plays the schedule in which a guarantee could break. Returns true if it was kept, and throws if
 * the schedule did not happen as planned. Must take every class from `library`.
 */
export type Scenario = (library: Library) => Promise<boolean> | boolean;

export interface Control {
  /** Planted bugs that remove the protection. Each must break the guarantee. */
  readonly without: MutantName | readonly MutantName[];
}

/**
 * Tests a guarantee, and that the test can fail: the scenario must keep the guarantee with the real
 * library, and break it with each planted bug.
 */
export function guarantee(title: string, { without }: Control, scenario: Scenario): void {
  describe(title, () => {
    test('holds', async () => {
      expect(await scenario(await loadLibrary())).toBe(true);
    });

    test.each([without].flat())('breaks with the bug %s', async (mutant) => {
      await expectBroken(mutant, scenario(await loadLibrary(mutant)));
    });
  });
}

/** Asserts that a planted bug has broken the guarantee of a scenario. */
export async function expectBroken(bug: MutantName, isKept: ReturnType<Scenario>): Promise<void> {
  expect(await isKept).toBe(false);
  countAsFound(bug);
}

/**
 * Asserts which violation a check has found with a planted bug, for controls that don't fit
 * `guarantee`. Loading a bug does not make it count as found.
 *
 * @param violation what the check has reported, as a text or an error
 */
export function expectFound(bug: MutantName, violation: unknown, expected: string | RegExp): void {
  expect(violation, `nothing was found with the bug ${bug}`).toBeDefined();
  expect(String(violation), `found with the bug ${bug}`).toMatch(expected);
  noteIfCrash(violation);
  countAsFound(bug);
}

/** Like {@link expectFound}, for a check that rejects with its violation. */
export async function expectRejection(
  bug: MutantName,
  check: Promise<unknown>,
  expected: string | RegExp,
): Promise<void> {
  await expect(check).rejects.toThrow(expected);
  await check.catch(noteIfCrash);
  countAsFound(bug);
}

/** A crash breaks almost any guarantee, so it doesn't show that a test would notice the real bug. */
function countAsFound(bug: MutantName): void {
  const [cause] = crashes;
  if (cause !== undefined) {
    const remedy = 'That is no finding: repair its `replace`.';
    throw new Error(`The code with the bug ${bug} has crashed. ${remedy}\n${cause}`, { cause });
  }
  foundBugs.add(bug);
}
