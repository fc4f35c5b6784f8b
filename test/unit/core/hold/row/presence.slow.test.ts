import { expect, test } from 'vitest';
import { decodePresence, encodePresence } from '../../../../../lib/core/hold/row/presence.ts';
import { canonicalNumber } from '../../../../../lib/core/table/decimal.ts';
import { SeededRandom } from '../../../../../lib/testing/seeded-random.ts';
import { guarantee } from '../../../../mutation/control.ts';
import { HoldStage } from '../../../../support/features/holds.ts';

test('a presence survives storage, and leaves the order as the previous release reads it', () => {
  const random = new SeededRandom(1);
  for (let run = 0; run < 200; run += 1) {
    const seenAt = 1_000_000 * random.integer(1_700_000, 4_000_000);
    const presence = {
      seenAt,
      leaseMs: random.pick([0, 3_001, 15_000, 60_000]),
      isNeverRenewed: random.chance(0.5),
    };
    const order = 1_000 * seenAt + run;
    const stored = canonicalNumber(encodePresence(order, presence).text);
    expect(decodePresence(stored)).toEqual(presence);
    expect(Number(stored)).toBe(order);
  }
});

/** Returns the hold that `count` waiters died behind, a minute ago. */
async function abandonQueue(stage: HoldStage, count: number) {
  const hold = await stage.run(stage.process('holder').queue().acquire());
  const dead = Array.from({ length: count }, (_, number) => stage.process(`dead ${number}`));
  for (const process of dead) void process.queue().acquire();
  await stage.clock.advance(2_000);
  for (const process of dead) process.die();
  await stage.clock.advance(60_000);
  expect(stage.row().queue).toHaveLength(count);
  return hold;
}

guarantee(
  'waiters that died a minute ago delay a live one by less than a second',
  { without: { 'lapsed-waiters-respected': 'delaysLittle' } },
  async (library) => {
    const stage = new HoldStage(library);
    const hold = await abandonQueue(stage, 14);
    const next = stage.process('live').queue().acquire();
    await stage.clock.advance(70_000);
    const freedMs = stage.clock.monotonicMs();
    await stage.run(Promise.all([hold.release(), next]));
    return {
      delaysLittle: stage.clock.monotonicMs() - freedMs < 1_000,
      emptiesQueue: stage.row().queue.length === 0,
    };
  },
);

guarantee(
  'dead waiters are passed in seconds after a release with a clock that is ahead',
  { without: 'future-change-believed' },
  async (library) => {
    const stage = new HoldStage(library);
    const holder = stage.process('holder');
    const hold = await stage.run(holder.queue().acquire());
    for (const name of ['first', 'second']) {
      const waiter = stage.process(name);
      void waiter.queue().acquire();
      await stage.clock.advance(500);
      waiter.clock.stop();
    }
    holder.clock.stepWall(120_000);
    await stage.run(hold.release());
    const freedMs = stage.clock.monotonicMs();
    await stage.run(stage.process('live').queue().acquire());
    return stage.clock.monotonicMs() - freedMs < 6_000;
  },
);

test('a try passes waiters that died a minute ago', async () => {
  const stage = new HoldStage();
  await stage.run((await abandonQueue(stage, 2)).release());
  expect((await stage.run(stage.process('try').queue().tryAcquire())).acquired).toBe(true);
});

guarantee(
  'a live waiter keeps its place for minutes',
  { without: 'no-check-in' },
  async (library) => {
    const stage = new HoldStage(library);
    const hold = await stage.run(stage.process('holder').queue().acquire());
    const waiter = stage.process('waiter');
    void waiter.queue().acquire();
    await stage.clock.advance(130_000);
    expect(waiter.count('checked-in')).toBeLessThanOrEqual(6);
    waiter.clock.pause();
    await stage.run(hold.release());
    return !(await stage.run(stage.process('try').queue().tryAcquire())).acquired;
  },
);

guarantee(
  'a late check-in does not bring back a waiter that has left',
  { without: 'check-in-unconditional' },
  async (library) => {
    const stage = new HoldStage(library);
    await stage.run(stage.process('holder').queue().acquire());
    const waiter = stage.process('waiter');
    waiter.next('checked-in', { kind: 'delay', byMs: 10_000, losesAnswer: true });
    await expect(stage.run(waiter.queue().acquire({ timeoutMs: 25_000 }))).rejects.toMatchObject({
      code: 'acquire-timeout',
    });
    await stage.clock.advance(10_000);
    return stage.row().queue.length === 0;
  },
);

guarantee(
  'a large request behind a dead waiter is not overtaken by small ones',
  { without: 'no-grace-after-a-lapse' },
  async (library) => {
    for (const gapMs of [1_000, 1_100, 1_200, 1_300]) {
      const table = new library.VirtualTable();
      const granted: number[] = [];
      for (const permits of [2, 5, 3, 1, 1, 1]) {
        const { holdfast, clock } = table.process(`wants ${permits}`);
        const request = library.semaphore(holdfast, 'it', { permits: 5 }).acquire({ permits });
        void request.then(() => granted.push(permits));
        await table.clock.advance(gapMs);
        if (permits === 5) clock.stop();
      }
      await table.clock.advance(65_000);
      if (granted[1] !== 3) return false;
    }
    return true;
  },
);
