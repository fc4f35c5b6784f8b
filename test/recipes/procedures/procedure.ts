import { describe, test } from 'vitest';
import { SEEDS } from '../promise.ts';
import { expectHarm, expectNoHarm, type Scenario, type Terms } from './play.ts';

/**
 * Tests that a procedure does no harm beside live traffic, and that each wrong way to follow it
 * does. The scenario executes the commands and the code of its sections, and spells out the steps
 * that are prose. It must take no step that the manual lacks.
 */
export function procedure<Variation extends string = never>(
  title: string,
  terms: Terms<Variation>,
  scenario: Scenario<NoInfer<Variation>>,
): void {
  describe(title, () => {
    test('does no harm', { timeout: 10_000 * SEEDS + 30_000 }, () => expectNoHarm(terms, scenario));

    for (const [index, control] of terms.controls.entries()) {
      const mistake = control.variation ?? `wrong code ${index + 1}`;
      test(`does harm (${mistake}): ${control.violation}`, () =>
        expectHarm(terms, scenario, control));
    }
  });
}
