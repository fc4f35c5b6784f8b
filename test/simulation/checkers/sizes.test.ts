import { describe, expect, test } from 'vitest';
import { checkDeclarations, checkLimitWarnings, checkResizedPermits } from './sizes.ts';
import { anomalyOf } from './verdict.ts';

const SIZES = [
  { permits: 2, fromMs: 0 },
  { permits: 5, fromMs: 10 },
  { permits: 3, fromMs: 20 },
];

describe('the checkers of sizes', () => {
  test.each([
    ['none', 10, 20],
    ['too-many-permits', 9, 20],
    ['too-many-permits', 10, 21],
  ])('find %s if four permits are held from %i to %i', (anomaly, fromMs, safeUntilMs) => {
    const held = { holder: 'a', permits: 4, fromMs, safeUntilMs };
    expect(anomalyOf(checkResizedPermits([held], SIZES))).toBe(anomaly);
  });

  test.each([
    ['size-refused', 2, true],
    ['none', 2, false],
    ['none', 5, true],
    ['none', 5, false],
    ['none', 3, true],
    ['size-accepted', 3, false],
  ])(
    'find %s if a call during a resize declares %i, refused: %s',
    (anomaly, permits, isRefused) => {
      const call = { name: 'a', permits, fromMs: 9, toMs: 11, isRefused };
      expect(anomalyOf(checkDeclarations([call], SIZES))).toBe(anomaly);
    },
  );

  test.each([
    ['silent-limit', {}],
    ['silent-limit', { warnings: ['too many holders'] }],
    ['none', { warnings: ['use slots()'] }],
    ['none', { free: 0 }],
    ['none', { holders: 63 }],
  ])('find %s in a refusal with %j', (anomaly, change) => {
    const refusal = { name: 'a', holders: 64, free: 36, warnings: [], ...change };
    expect(anomalyOf(checkLimitWarnings([refusal]))).toBe(anomaly);
  });
});
