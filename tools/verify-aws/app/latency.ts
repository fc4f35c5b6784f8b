/** Times four common calls. */
import { config } from '../../../lib/config/index.ts';
import { names } from '../../../lib/naming/index.ts';
import { type ProbePlace, shopOf } from './probes.ts';

export const ROUNDS = 20;

export interface Timing {
  readonly call: string;
  readonly medianMs: number;
  readonly slowestMs: number;
}

export async function timeCalls(place: ProbePlace, nowMs: () => number): Promise<Timing[]> {
  const { holdfast, id, stock, orders } = place;
  const shop = shopOf(place);
  const calls: Record<string, (n: number) => Promise<unknown>> = {
    'lock and release': () => holdfast.lock(id).using(async () => {}),
    'claim a name': (n) => names(holdfast, id).claim(`${n}`, { owner: 'probe' }),
    publish: (n) => config(holdfast, id).publish({ n }),
    transaction: (n) =>
      shop.transact(async (tx) => {
        for (const table of [stock, orders]) tx.put(table, { id, n });
      }),
  };
  const timings: Timing[] = [];
  for (const [call, run] of Object.entries(calls)) {
    const timesMs: number[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      const beganMs = nowMs();
      await run(round);
      timesMs.push(Math.round(nowMs() - beganMs));
    }
    timesMs.sort((left, right) => left - right);
    timings.push({ call, medianMs: timesMs[ROUNDS / 2] ?? 0, slowestMs: Math.max(...timesMs) });
  }
  return timings;
}
