import { VirtualTable } from '../../lib/testing/virtual-table.ts';
import { atMost, type Figure, type Section } from '../common/report.ts';

const LEASES_MS = [3_000, 15_000, 60_000];
/** The manual promises a takeover within 20 s for a lease of 15 s. */
const BEYOND_LEASE_MS = 5_000;
/** Spreads the runs over the second, because the table shows its time in whole seconds. */
const PHASE_STEP_MS = 137;

/** Time from a holder's death until a waiter has its lock. */
export const failover: Section = {
  name: 'failover',
  async run(scale) {
    const kills = scale === 'quick' ? 6 : 60;
    const figures: Figure[] = [];
    for (const leaseMs of LEASES_MS) {
      const timesMs: number[] = [];
      for (let kill = 0; kill < kills; kill += 1) {
        // A death right after the grant leaves the longest lease behind.
        const heldMs = kill % 2 === 0 ? 0 : (kill / kills) * leaseMs;
        timesMs.push(await measure(leaseMs, kill * PHASE_STEP_MS, heldMs));
      }
      const slowest = Math.max(...timesMs);
      const target = atMost(slowest, leaseMs + BEYOND_LEASE_MS);
      figures.push(
        { name: `lease of ${leaseMs} ms, fastest`, value: Math.min(...timesMs), unit: 'ms' },
        { name: `lease of ${leaseMs} ms, slowest`, value: slowest, unit: 'ms', target },
      );
    }
    return {
      title: 'From the death of a holder to the next grant',
      method: `virtual time: ${kills} kills for each lease, half of them right after the grant`,
      figures,
    };
  },
};

async function measure(leaseMs: number, startMs: number, heldMs: number): Promise<number> {
  const table = new VirtualTable();
  const { clock } = table;
  await clock.advance(startMs);
  const holder = table.process('holder');
  const waiter = table.process('waiter');
  await clock.run(holder.holdfast.lock('report').acquire({ leaseMs }));
  const granted = waiter.holdfast.lock('report').acquire();
  await clock.advance(heldMs);
  holder.clock.stop();
  const killedAtMs = clock.monotonicMs();
  await clock.run(granted);
  return clock.monotonicMs() - killedAtMs;
}
