import { describe, expect, test } from 'vitest';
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
      expect(await scenario(await loadLibrary(mutant))).toBe(false);
    });
  });
}
