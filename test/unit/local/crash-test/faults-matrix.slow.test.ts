import { describe, expect, it } from 'vitest';
import { FAULTS } from '../../../../lib/local/crash-test/faults.ts';
import { crashSample, SAMPLES } from './samples.ts';

const ALL = FAULTS.map(({ name }) => name);

it('each fault has a sample', () => {
  expect(SAMPLES.map(({ fault }) => fault)).toEqual(ALL);
});

describe.each(SAMPLES)('the sample $handler', { timeout: 300_000 }, (sample) => {
  it(`passes all faults but ${sample.fault}`, async () => {
    const faults = ALL.filter((name) => name !== sample.fault);
    expect((await crashSample(sample, { faults, isCorrect: false })).runs).toBeGreaterThan(5);
  });

  it('has a correct twin that passes all faults', async () => {
    expect((await crashSample(sample, { faults: ALL, isCorrect: true })).runs).toBeGreaterThan(5);
  });
});
