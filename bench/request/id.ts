import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { type Random, systemRandom } from '../../lib/core/util/random.ts';
import { buildRelease, type Release } from '../../test/support/git/releases.ts';
import { atMost, type Section, timed } from '../common/report.ts';
import { median, middleHalf } from '../common/statistics.ts';

/** The last release whose ids have no bytes from the kernel. */
const BASELINE: Release = '1.0.0-rc.12';
const IDS = 5_000;

export const id: Section = {
  name: 'id',
  async run(scale) {
    const baseline = await loadBaseline();
    const rounds = Array.from({ length: scale === 'quick' ? 3 : 60 }, () => ({
      baseUs: processorUsOf(baseline),
      ourUs: processorUsOf(systemRandom),
    }));
    const ratios = rounds.map(({ baseUs, ourUs }) => ourUs / baseUs);
    const [value, spread] = [median(ratios), middleHalf(ratios, 2)];
    const target = timed(atMost(value, 3));
    return {
      title: `A random id, beside ${BASELINE}`,
      method: `processor time of an id, among ${IDS} in a row; in turns, median of the ratios`,
      figures: [
        { name: BASELINE, value: median(rounds.map(({ baseUs }) => baseUs)), unit: 'µs' },
        { name: 'this release', value, unit: 'times', spread, target },
      ],
    };
  },
};

/** No entry point exports the generator, so this bundles its source. */
async function loadBaseline(): Promise<Random> {
  const outfile = resolve('.build/bench/request/baseline-random.mjs');
  const entryPoints = [join(buildRelease(BASELINE), 'lib/core/util/random.ts')];
  await build({ entryPoints, outfile, bundle: true, platform: 'node', format: 'esm' });
  return (await import(pathToFileURL(outfile).href)).systemRandom;
}

function processorUsOf(random: Random): number {
  const start = process.cpuUsage();
  for (let count = 0; count < IDS; count += 1) random.id();
  const { user, system } = process.cpuUsage(start);
  return (user + system) / IDS;
}
