import { describe, expect, test } from 'vitest';
import { semaphore } from '../../../lib/api/recipes.ts';
import { sleep } from '../../../lib/util/clock.ts';
import { HoldStage } from './stage.ts';

describe('a write that keeps losing races', () => {
  test.each(['acquire', 'tryAcquire'] as const)(
    '%s gets one of 30 free permits soon',
    async (call) => {
      const stage = new HoldStage();
      stage.travelMs = 2;
      const calls = Array.from({ length: 30 }, (_, index) =>
        stage.process(`p${index}`).queue({ limit: 30 })[call](),
      );
      await stage.run(Promise.all(calls));
      expect(stage.row().holders).toHaveLength(30);
      expect(stage.clock.monotonicMs()).toBeLessThan(600);
    },
  );

  test('resizes a busy semaphore', async () => {
    const stage = new HoldStage();
    const shared = (label: string) =>
      semaphore(stage.process(label).holdfast, 'it', { permits: 5 });
    const busy = shared('busy');
    const loop = async () => {
      // At first without a gap, so that the operator has to back off.
      while (true)
        await busy.using(() => sleep(stage.clock, stage.clock.monotonicMs() < 300 ? 0 : 15));
    };
    void loop();
    await stage.advance(103);
    await stage.run(shared('operator').resize(6));
    expect(stage.clock.monotonicMs()).toBeGreaterThan(300);
    expect(stage.clock.monotonicMs()).toBeLessThan(5_000);
  });
});
