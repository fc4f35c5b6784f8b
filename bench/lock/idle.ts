import { VirtualClock } from '../../lib/testing/virtual-clock.ts';
import type { Figure, Section } from '../common/report.ts';
import { sum } from '../common/statistics.ts';
import { contestants, LOCK, ROUND_TRIP_MS } from './contestants.ts';

const HOLD_S = 60;
const WAITERS = 10;
const PLACES = [0, 1, 9];

/** Cost of waiting in a queue that does not move. */
export const idle: Section = {
  name: 'idle',
  async run() {
    const clock = new VirtualClock();
    const [holder, ...waiters] = await contestants({ size: WAITERS + 1, clock });
    if (holder === undefined) throw new Error('expected a holder');
    await clock.run(holder.holdfast.lock(LOCK).acquire());
    for (const { holdfast } of waiters) {
      void holdfast.lock(LOCK).acquire();
      await clock.advance(10 * ROUND_TRIP_MS);
    }
    for (const { engine } of waiters) engine.reads = 0;
    await clock.advance(1_000 * HOLD_S);
    const figures = PLACES.flatMap((place): Figure[] => {
      const { reads = Number.NaN, writes = Number.NaN } = waiters[place]?.engine ?? {};
      return [
        { name: `place ${place}: read units`, value: reads / 2, unit: '' },
        { name: `place ${place}: writes, joining included`, value: writes, unit: '' },
      ];
    });
    const units = sum(waiters.map(({ engine }) => engine.reads / 2));
    return {
      title: `Idle waiting: a queue of ${WAITERS} behind a hold of ${HOLD_S} s`,
      method: 'counted in virtual time, from the moment at which the last waiter has joined',
      figures: [
        ...figures,
        { name: 'the whole queue', value: units / HOLD_S, unit: 'read units/s' },
      ],
    };
  },
};
