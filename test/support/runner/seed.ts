import { wholeNumber } from './whole-number.ts';

/**
 * Returns the seed of a property: `HOLDFAST_SEED`, which `.ci/release` draws anew for each run, or
 * else a fixed one. A negative control keeps its own seed, because not every seed reaches its bug.
 */
export function propertySeed(fixed = 1): number {
  return wholeNumber('HOLDFAST_SEED', process.env.HOLDFAST_SEED || fixed, 0);
}
