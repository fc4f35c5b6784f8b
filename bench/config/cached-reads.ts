import { type Config, config } from '../../lib/config/index.ts';
import { Holdfast } from '../../lib/index.ts';
import { MemoryEngine } from '../../lib/testing/index.ts';
import type { Figure, Section } from '../common/report.ts';
import { median } from '../common/statistics.ts';

const ROLLOUTS = {
  'no rollout': undefined,
  'during a rollout': { steps: [{ percent: 50, forMs: 3_600_000 }] },
  'after a rollout': { steps: [] },
};

async function open(state: keyof typeof ROLLOUTS) {
  const flags = config(new Holdfast({ engine: new MemoryEngine() }), 'flags');
  await flags.publish({ isOn: false });
  await flags.publish({ isOn: true }, { rollout: ROLLOUTS[state] });
  return flags;
}

async function measureUs(flags: Config<unknown>, calls: number): Promise<number> {
  const startMs = performance.now();
  for (let count = 0; count < calls; count += 1) await flags.valueFor(`user ${count}`);
  return (1_000 * (performance.now() - startMs)) / calls;
}

export const cachedReads: Section = {
  name: 'cached-reads',
  async run(scale) {
    const figures: Figure[] = [];
    for (const state of Object.keys(ROLLOUTS) as (keyof typeof ROLLOUTS)[]) {
      const flags = await open(state);
      const timesUs: number[] = [];
      while (timesUs.length < (scale === 'quick' ? 1 : 501))
        timesUs.push(await measureUs(flags, 50));
      figures.push({ name: state, value: median(timesUs), unit: 'µs' });
    }
    return {
      title: 'A call of valueFor() that needs no request',
      method: 'Median of rounds of 50 calls.',
      figures,
    };
  },
};
