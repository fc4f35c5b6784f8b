import { describe, expect, test } from 'vitest';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import { type HoldProcess, HoldStage } from '../../../../support/features/holds.ts';

/** Lets processes compete for the same resource, and returns statistics. */
async function crowd(count: number, workMs: number, { limit = 1, slowStartMs = 0 } = {}) {
  const stage = new HoldStage();
  const usualMs = stage.travelMs;
  if (slowStartMs > 0) stage.travelMs = 10 * usualMs;
  stage.clock.startTimer(slowStartMs, () => {
    stage.travelMs = usualMs;
  });
  const turns = Array.from({ length: count }, () => 0);
  const processes: HoldProcess[] = [];
  let longestMs = 0;
  const use = async (process: HoldProcess, index: number) => {
    await sleep(process.clock, index);
    while (stage.clock.monotonicMs() < 5_000) {
      const beganMs = stage.clock.monotonicMs();
      const hold = await process.queue({ limit }).acquire();
      longestMs = Math.max(longestMs, stage.clock.monotonicMs() - beganMs);
      turns[index] = (turns[index] ?? 0) + 1;
      await sleep(process.clock, workMs);
      await hold.release();
    }
  };
  const work = turns.map((_, index) => {
    const process = stage.process(`p${index}`);
    processes.push(process);
    return use(process, index);
  });
  await stage.run(Promise.all(work));
  const grants = turns.reduce((sum, each) => sum + each, 0);
  const sent = processes.flatMap((process) => process.sent);
  const reads = sent.filter((name) => name === 'read').length;
  const turnsApart = Math.max(...turns) - Math.min(...turns);
  return { grants, longestMs, turnsApart, reads, writes: sent.length - reads };
}

describe('a queue', () => {
  test('of ten that hold for 5 ms moves nearly as fast as the network allows', async () => {
    // Each way takes 5 ms: the release, half a poll and its response take 17.5 ms at best.
    const { grants, longestMs, turnsApart, reads, writes } = await crowd(10, 5);
    expect(grants).toBeGreaterThan(5_000 / 22);
    expect(longestMs).toBeLessThan(300);
    expect(turnsApart).toBeLessThanOrEqual(1);
    expect(writes / grants).toBeLessThan(2.1);
    expect(reads / grants).toBeLessThan(5);
  });

  test('is as fast after a slow start, when all processes have just connected', async () => {
    const { grants } = await crowd(10, 5, { slowStartMs: 500 });
    expect(grants).toBeGreaterThan(4_000 / 22);
  });

  test.each([10, 30])('of %i does not idle because each first response was slow', async (count) => {
    const stage = new HoldStage();
    stage.travelMs = 100;
    stage.clock.startTimer(350, () => {
      stage.travelMs = 2;
    });
    const grantsMs = await stage.run(
      Promise.all(
        Array.from({ length: count }, (_, index) =>
          stage
            .process(`p${index}`)
            .holdfast.lock('it')
            .using(() => stage.clock.monotonicMs()),
        ),
      ),
    );
    expect(Math.max(...grantsMs)).toBeLessThan(700 + 10 * count);
  });

  test('for three permits moves faster than one for a lock', async () => {
    // Permits are not handed over, so each grant takes a read and a write.
    const { grants, turnsApart } = await crowd(10, 5, { limit: 3 });
    expect(grants).toBeGreaterThan(5_000 / 17);
    expect(turnsApart).toBeLessThanOrEqual(3);
  });

  test('that stands still is polled less and less often', async () => {
    const stage = new HoldStage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    await stage.run(a.queue().acquire());
    void b.queue().acquire();
    await stage.advance(60_000);
    const first = b.count('read');
    expect(first).toBeLessThan(500);
    await stage.advance(60_000);
    expect(b.count('read') - first).toBeLessThan(110);
  });
});
