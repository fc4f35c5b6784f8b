import { describe, expect, test } from 'vitest';
import {
  checkCleanup,
  checkLeases,
  checkNotices,
  checkProgress,
  checkPromptness,
  checkReleases,
  checkReports,
  checkTerms,
  healthyMs,
} from './holds.ts';
import { anomalyOf } from './verdict.ts';

const span = (from: number, to: number) => ({ fromMs: 1_000 * from, toMs: 1_000 * to });

describe('the checkers of holds', () => {
  test('count overlapping faults once', () => {
    expect(healthyMs(span(1, 10), [span(4, 6), span(0, 2), span(3, 7), span(9, 20)])).toBe(3_000);
  });

  test.each([
    ['none', {}],
    ['short-lease', { remainingMs: 3_000 }],
    ['short-lease', { remainingMs: 45_000 }],
    ['needless-loss', { lostAtMs: 90_000, faults: [span(0, 30), span(82, 90)] }],
    ['none', { lostAtMs: 90_000, faults: [span(50, 90)] }],
  ])('find %s in a lease with %j', (anomaly, change) => {
    const lease = { name: 'a', leaseMs: 60_000, grantedAtMs: 0, remainingMs: 58_000 };
    expect(anomalyOf(checkLeases([{ ...lease, lostAtMs: undefined, faults: [], ...change }]))).toBe(
      anomaly,
    );
  });

  test.each([
    ['none', 14_900, true],
    ['overlong-hold', 15_100, true],
    ['none', 15_100, false],
    ['overlong-hold', 18_000, false],
  ])('find %s in %i ms of a lease of 15 s, guessed: %s', (anomaly, remainingMs, isGuess) => {
    expect(anomalyOf(checkTerms([{ name: 'a', leaseMs: 15_000, remainingMs, isGuess }]))).toBe(
      anomaly,
    );
  });

  test('give a holder ten minutes without faults to notice that its entry is gone', () => {
    const check = (to: number) =>
      checkNotices([{ name: 'a', ...span(0, to), faults: [span(10, 40)] }]);
    expect([check(630), check(631)].map(anomalyOf)).toEqual(['none', 'never-told']);
  });

  test('allow a second and the travel after each fault', () => {
    const check = (to: number) =>
      checkPromptness([{ name: 'a', ...span(0, to), faults: [span(1, 2), span(3, 4)] }], 200);
    expect([check(5.1), check(5.3)].map(anomalyOf)).toEqual(['none', 'slow']);
  });

  test('excuse a leftover entry only while its owner has faults', () => {
    const check = (to: number) =>
      checkCleanup([{ name: 'a', ...span(0, 20), faults: [span(0, to)] }]);
    expect([check(10), check(18)].map(anomalyOf)).toEqual(['orphan', 'none']);
  });

  test('excuse a long wait only by holders and faults', () => {
    const wait = { name: 'a', ...span(0, 100), faults: [] };
    const queue = { waits: [wait], longestLeaseMs: 15_000 };
    const verdicts = [
      checkProgress({ ...queue, uses: [span(0, 50), span(120, 130)] }),
      checkProgress({ ...queue, uses: [span(0, 50), span(75, 75)] }),
      checkProgress({ ...queue, uses: [], waits: [{ ...wait, faults: [span(10, 90)] }] }),
    ];
    expect(verdicts.map(anomalyOf)).toEqual(['starved', 'none', 'none']);
  });

  test.each([
    ['wrong-outcome', 'released', 'ousted'],
    ['wrong-outcome', 'lost', 'held'],
    ['none', 'released', 'held'],
    ['none', 'lost', 'disturbed'],
  ] as const)('find %s if a release says %s of a hold that was %s', (anomaly, outcome, truth) => {
    expect(anomalyOf(checkReleases([{ name: 'a', outcome, truth }]))).toBe(anomaly);
  });

  test('want every valid holder in a report, and no dead one', () => {
    const check = (shown: number[]) =>
      checkReports([{ name: 'a', shown, required: [2], allowed: [2, 3] }]);
    expect([[2], [1, 2], [3]].map(check).map(anomalyOf)).toEqual([
      'none',
      'dead-shown',
      'holder-hidden',
    ]);
  });
});
