import { expect } from 'vitest';
import { DAY_MS, feature, MINUTE_MS } from '../feature.ts';

const PARTIES = { parties: 2 };

export const MEETINGS = {
  'a latch': feature({
    async write({ library, start }) {
      const latch = library.latch(start('latch').holdfast, 'parts', { count: 3 });
      for (const id of ['one', 'two']) await latch.countDown(id);
    },
    async open({ library, holdfast }) {
      const latch = library.latch(holdfast, 'parts', { count: 3 });
      expect(await latch.countDown('one')).toEqual({ counted: false, remaining: 1 });
      expect(await latch.countDown('three')).toEqual({ counted: true, remaining: 0 });
    },
  }),

  'a barrier in its second round': feature({
    async write({ library, start }) {
      const barrier = library.barrier(start('barrier').holdfast, 'epochs', PARTIES);
      await Promise.all(['a', 'b'].map((id) => barrier.arrive({ id })));
      void barrier.arrive({ id: 'a', timeoutMs: DAY_MS });
    },
    async open({ library, holdfast }) {
      const barrier = library.barrier(holdfast, 'epochs', PARTIES);
      expect(await barrier.waiting()).toBe(1);
      expect(await barrier.arrive({ id: 'b', timeoutMs: MINUTE_MS })).toBe(1);
    },
  }),

  'a double barrier that one party has left': feature({
    async write({ library, start }) {
      const barrier = library.doubleBarrier(start('double').holdfast, 'load-test', PARTIES);
      await Promise.all(['a', 'b'].map((id) => barrier.enter({ id })));
      void barrier.leave({ id: 'a', timeoutMs: DAY_MS });
    },
    async open({ library, holdfast }) {
      const barrier = library.doubleBarrier(holdfast, 'load-test', PARTIES);
      await barrier.leave({ id: 'b', timeoutMs: MINUTE_MS });
      await Promise.all(['a', 'b'].map((id) => barrier.enter({ id, timeoutMs: MINUTE_MS })));
    },
  }),
};
