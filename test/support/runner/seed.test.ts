import { afterEach, expect, test, vi } from 'vitest';
import { propertySeed } from './seed.ts';
import { wholeNumber } from './whole-number.ts';

afterEach(() => vi.unstubAllEnvs());

test.each([
  ['123456', 123_456],
  ['', 31],
  [undefined, 31],
])('with HOLDFAST_SEED=%s, a property gets the seed %i', (variable, seed) => {
  vi.stubEnv('HOLDFAST_SEED', variable);
  expect(propertySeed(31)).toBe(seed);
});

test.each(['0', '-1', '0.5', '', '1,000'])('a check refuses the count "%s"', (given) => {
  expect(() => wholeNumber('--runs', given)).toThrow('--runs takes a whole number from 1');
});
