/**
 * Reads a count or a seed from an option or an environment variable. A loop up to 0 or `NaN` checks
 * nothing and passes, so a typo must throw.
 */
export function wholeNumber(name: string, given: string | number, min = 1): number {
  const value = given === '' ? Number.NaN : Number(given);
  if (Number.isSafeInteger(value) && value >= min) return value;
  throw new RangeError(`${name} takes a whole number from ${min}, not '${given}'.`);
}
