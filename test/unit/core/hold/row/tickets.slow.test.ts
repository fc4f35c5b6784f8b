import { expect, test } from 'vitest';
import type { Attributes } from '../../../../../lib/core/table/attribute.ts';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import { guarantee } from '../../../../mutation/control.ts';
import { HoldStage } from '../../../../support/features/holds.ts';

const COUNTER = {
  table: 'memory',
  key: { pk: { S: 'default#tickets#lock#it' }, sk: { S: 'tickets#' } },
};

/** Lets contenders arrive faster than they are served. Resolves when all have been. */
async function crowd(stage: HoldStage, size: number, apartMs = 8, lagMs = 0) {
  const served: number[] = [];
  let longestQueue = 0;
  const contend = async (number: number) => {
    await sleep(stage.clock, apartMs * number);
    const process = stage.process(`p${number}`);
    if (lagMs > 0) process.network.onEvery({ kind: 'stale', ageMs: lagMs });
    const hold = await process.queue().acquire();
    served.push(number);
    longestQueue = Math.max(longestQueue, stage.row().queue.length);
    await sleep(stage.clock, 10);
    await hold.release();
  };
  await Promise.all(Array.from({ length: size }, (_, number) => contend(number)));
  return { longestQueue, placesLost: Math.max(...served.map((number, at) => at - number)) };
}

guarantee(
  'a crowd is served nearly in order, from a short queue',
  { without: { 'tickets-ignored': 'isNearlyInOrder', 'queue-unbounded': 'queueIsShort' } },
  async (library) => {
    const stage = new HoldStage(library);
    const { longestQueue, placesLost } = await stage.run(crowd(stage, 70));
    return { queueIsShort: longestQueue <= 12, isNearlyInOrder: placesLost <= 10 };
  },
);

guarantee(
  'a lagging replica does not stall a crowd',
  { without: 'stale-poll-believed' },
  async (library) => {
    const stage = new HoldStage(library);
    await stage.run(crowd(stage, 25, 2, 500));
    return stage.clock.monotonicMs() < 1_500;
  },
);

test('behind a long hold, 48 waiters are listed in order, and the rest counted', async () => {
  const stage = new HoldStage();
  stage.travelMs = 2;
  const lock = stage.process('holder').holdfast.lock('it');
  await stage.run(lock.acquire());
  void crowd(stage, 55, 20);
  await stage.clock.advance(4_500);
  const { waiting, moreWaiting } = await stage.run(lock.explain());
  expect(waiting).toEqual(Array.from({ length: 48 }, (_, number) => `p${number}`));
  expect(moreWaiting).toBe(7);
  expect(Object.keys(stage.tables.peek(COUNTER) ?? {}).sort()).toEqual([
    'drawn',
    'drawnAt',
    'pk',
    'sk',
    'ttl',
  ]);
});

test('ten contenders draw no tickets', async () => {
  const stage = new HoldStage();
  await stage.run(crowd(stage, 10, 0));
  expect(stage.tables.peek(COUNTER)).toBeUndefined();
});

test.each([
  { pauseMs: 0, takes: 0 },
  { pauseMs: 50, takes: 1 },
])(
  'a caller that returns to a crowd tries to take only if its view is old: %o',
  async ({ pauseMs, takes }) => {
    const stage = new HoldStage();
    const process = stage.process('again');
    const hold = await stage.run(process.queue().acquire());
    void crowd(stage, 20, 0);
    await stage.advance(100);
    await stage.run(hold.release());
    await stage.advance(pauseMs);
    const before = process.count('taken');
    await stage.run(process.queue().acquire());
    expect(process.count('taken') - before).toBe(takes);
  },
);

async function msToServeWith(stage: HoldStage, counter: Attributes): Promise<number> {
  stage.tables.write({ kind: 'put', table: 'memory', item: { ...COUNTER.key, ...counter } });
  await stage.run(crowd(stage, 18, 0));
  return stage.clock.monotonicMs();
}

guarantee(
  'the abandoned tickets of an earlier crowd delay no one',
  { without: 'abandoned-tickets-counted' },
  async (library) => {
    const counter = { drawn: { N: '5000' }, drawnAt: { N: '1' } };
    return (await msToServeWith(new HoldStage(library), counter)) < 700;
  },
);

test.each([{ S: 'text' }, { N: '-7' }, { N: '0.5' }, { N: '1000000' }, { N: '1e100' }])(
  'all contenders are served although the counter says %o',
  async (drawn) => {
    const counter = { drawn, drawnAt: { N: '9000000000000000' } };
    expect(await msToServeWith(new HoldStage(), counter)).toBeLessThan(3_000);
  },
);
