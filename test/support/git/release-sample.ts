/** Chooses the earlier releases that a check runs beside, so that it doesn't grow with each release. */
import { propertySeed } from '../runner/seed.ts';
import { RELEASES, type Release } from './releases.ts';

/** The first has the most known faults, and the second is the last without claims. */
const ALWAYS: readonly Release[] = ['1.0.0-rc.1', '1.0.0-rc.7'];

/** Returns rc.1, rc.7, the latest two, and one other that `seed` draws, the oldest first. */
export function sampleReleases(seed: number): Release[] {
  const fixed = [...ALWAYS, ...RELEASES.slice(-2)];
  const others = RELEASES.filter((release) => !fixed.includes(release));
  const drawn = others[seed % others.length];
  return RELEASES.filter((release) => release === drawn || fixed.includes(release));
}

/** Returns the sample of this build's seed, or every release under `.ci/release --all-releases`. */
export function releasesOfBuild(seed = propertySeed(1)): readonly Release[] {
  return process.env.HOLDFAST_ALL_RELEASES === 'true' ? RELEASES : sampleReleases(seed);
}
