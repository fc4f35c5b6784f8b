import { afterEach, expect, test, vi } from 'vitest';
import { releasesOfBuild, sampleReleases } from './release-sample.ts';
import { RELEASES } from './releases.ts';

const SEEDS = RELEASES.map((_, index) => 337_730_760 + index);

afterEach(() => vi.unstubAllEnvs());

test('a sample of releases has rc.1, rc.7, the latest two, and one more', () => {
  const fixed = ['1.0.0-rc.1', '1.0.0-rc.7', ...RELEASES.slice(-2)];
  for (const seed of SEEDS) {
    expect(sampleReleases(seed)).toEqual(expect.arrayContaining(fixed));
    expect(sampleReleases(seed)).toHaveLength(5);
  }
});

test('each release is in the sample of some seed', () => {
  expect(new Set(SEEDS.flatMap(sampleReleases))).toEqual(new Set(RELEASES));
});

test('a build runs beside the sample of its seed, unless it asks for all releases', () => {
  vi.stubEnv('HOLDFAST_ALL_RELEASES', undefined);
  vi.stubEnv('HOLDFAST_SEED', '8');
  expect(releasesOfBuild()).toEqual(sampleReleases(8));
  vi.stubEnv('HOLDFAST_ALL_RELEASES', 'true');
  expect(releasesOfBuild()).toEqual(RELEASES);
});
