import { describe, expect, test } from 'vitest';
import { propertySeed } from '../support/runner/seed.ts';
import { wholeNumber } from '../support/runner/whole-number.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { findBlock, type Place } from './blocks.ts';
import { type Edit, findRecipe, type Recipe } from './load.ts';
import { World, type WorldOptions } from './world.ts';

/** `HOLDFAST_SEED=500 HOLDFAST_SEEDS=1 npx vitest run test/recipes` repeats one run. */
export const FIRST_SEED = propertySeed();
export const SEEDS = wholeNumber('HOLDFAST_SEEDS', process.env.HOLDFAST_SEEDS || 6);
/** A negative control stops at its first violation. Its seeds never change. */
export const CONTROL_SEEDS_MAX = 60;
const RUN_MS_MAX = 7 * 86_400_000;

/** A `console` for recipes that log the faults which they survive. */
export const QUIET = { warn: () => {}, error: () => {} };

/** A bug that is planted in the recipe's text, and the violation that it must cause. */
interface Control extends Edit {
  readonly violation: string;
}

/** A recipe as {@link findRecipe} names it, or a whole block as {@link findBlock} does. */
type Subject = { readonly names: readonly string[] } | { readonly block: Place };

type Terms = WorldOptions & Subject & { readonly controls: readonly [Control, ...Control[]] };

/** Tests that a recipe of the manual keeps its promise under faults, and that the test can fail. */
export function promise<Value>(
  title: string,
  { controls, ...terms }: Terms,
  scenario: (world: World, recipe: Recipe<Value>) => Promise<void>,
): void {
  const find = (edit?: Edit) =>
    ('block' in terms
      ? findBlock(terms.block, edit)
      : findRecipe(terms.names, edit)) as Recipe<Value>;
  const run = (seed: number, recipe: Recipe<Value>) => {
    const world = new World(seed, terms);
    return playOut(seed, world, scenario(world, recipe));
  };

  describe(title, () => {
    test('is kept', { timeout: 10_000 * SEEDS + 30_000 }, async () => {
      captureWarnings();
      const recipe = find();
      for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
        expect(await run(seed, recipe), `seed ${seed}`).toEqual([]);
      }
    });

    test.each(controls)('is broken by a planted bug: $violation', async (control) => {
      captureWarnings();
      const recipe = find(control);
      let violations: string[] = [];
      for (let seed = 1; seed <= CONTROL_SEEDS_MAX && violations.length === 0; seed += 1) {
        violations = await run(seed, recipe);
      }
      expect(violations).toContain(control.violation);
    });
  });
}

/** Lets time pass until a scenario has ended, and returns its violations. */
export async function playOut(seed: number, world: World, end: Promise<void>): Promise<string[]> {
  await world.table.clock.run(end, RUN_MS_MAX).catch((cause: unknown) => {
    throw new Error(`seed ${seed} has not run to its end`, { cause });
  });
  return [...world.violations];
}
