/** What the tests of the programs on claims share. */
import { isHoldfastError } from '../../lib/index.ts';
import { findRecipe, type Recipe } from './load.ts';
import type { World } from './world.ts';

export type Call<Result> = (...given: readonly unknown[]) => Promise<Result>;

const REFUSALS = ['fence-lost', 'check-failed'] as const;
type Refusal = (typeof REFUSALS)[number];

export const tables = { jobs: ['id'], pages: ['id'] };
export const recipeOf = (name: string) => findRecipe<Call<unknown>>([name]);

/**
 * Returns a function that runs a recipe in any process, and repeats it after a failure. A refusal is
 * final, so the function returns its code.
 */
export function serve<Result>(world: World, recipe: Recipe<Call<Result>>): Call<Result | Refusal> {
  const codeOf = (error: unknown) =>
    REFUSALS.find((code) => isHoldfastError(error, code)) ?? Promise.reject(error);
  const fleet = world.services<readonly unknown[], Result | Refusal>(({ holdfast }) => {
    const call = recipe({ holdfast });
    return (given) => call(...given).catch(codeOf);
  });
  return (...given) => world.retry(() => fleet(given));
}
