import { InvalidArgumentError } from '../core/util/errors.ts';

/**
 * Returns an argument of a virtual clock as a number. One `NaN` would stay in the clock for good,
 * and fail the test far from its cause. Accepts whatever converts, such as a numeric string.
 */
export function numberOf(argument: string, value: number): number {
  const number = Number(value);
  if (Number.isNaN(number)) throw new InvalidArgumentError(argument, 'a number', value);
  return number;
}
