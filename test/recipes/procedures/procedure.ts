import { describe, test } from 'vitest';
import { SEEDS } from '../promise.ts';
import { expectHarm, expectNoHarm, type Scenario, type Terms } from './play.ts';
import * as searched from './searched-procedure.ts';

export type { Play } from './searched-procedure.ts';

/**
 * Tests that a procedure does no harm beside live traffic, and that each wrong way to follow it
 * does. The scenario executes the commands and the code of its passages, and spells out the steps
 * that are prose. It must take no step that the passages lack.
 */
export function procedure<Variation extends string = never>(
  title: string,
  terms: Terms<Variation>,
  scenario: Scenario<NoInfer<Variation>>,
): void;
export function procedure(...input: Parameters<typeof searched.procedure>): void;
export function procedure(
  title: string,
  terms: Terms<string> | searched.Terms,
  play: (play: never) => Promise<void>,
): void {
  if ('sections' in terms) {
    searched.procedure(title, terms, play as never);
    return;
  }
  const scenario = play as Scenario<string>;
  describe(title, () => {
    test('does no harm', { timeout: 10_000 * SEEDS + 30_000 }, () => expectNoHarm(terms, scenario));

    for (const [index, control] of terms.controls.entries()) {
      const mistake = control.variation ?? `wrong code ${index + 1}`;
      test(`does harm (${mistake}): ${control.violation}`, () =>
        expectHarm(terms, scenario, control));
    }
  });
}
