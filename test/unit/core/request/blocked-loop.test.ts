import { expect, test } from 'vitest';
import {
  type IterationsNeeded,
  LoopIterations,
} from '../../../../lib/core/util/loop-iterations.ts';
import { ClientClock, VirtualClock } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import type { ProcessOptions } from '../../../support/stage/simulated-process.ts';
import { Stage } from '../../../support/stage/stage.ts';

/** Blocks a process in steps. After each, its timers fire and then its responses arrive, as in Node. */
function block(time: VirtualClock, clock: ClientClock, stepMs: number, steps = Infinity): void {
  if (steps === 0 || stepMs === 0) return;
  clock.pause();
  time.startTimer(stepMs, () => {
    clock.resume('timers-first');
    time.startTimer(0, () => block(time, clock, stepMs, steps - 1));
  });
}

async function start(library?: Library, options: ProcessOptions = {}) {
  const stage = new Stage(library);
  const process = stage.process('busy', { sockets: 50, ...options });
  await stage.run(process.holdfast.lock('earlier').explain());
  const work = (stepMs: number, steps?: number) => block(stage.clock, process.clock, stepMs, steps);
  const timed = async (call: Promise<unknown>) => {
    const startMs = stage.clock.monotonicMs();
    await stage.run(Promise.allSettled([call]));
    return stage.clock.monotonicMs() - startMs;
  };
  return { stage, process, holdfast: process.holdfast, work, timed };
}

test.each<
  [string, number, number, Partial<IterationsNeeded> & { steps?: number; isUnsent?: true }]
>([
  ['a request', 0, 1_000, {}],
  ['a setup', 0, 1_000, { work: 'setup' }],
  ['an unsent request', 0, 1_000, { isUnsent: true }],
  ['a request', 250, 1_000, {}],
  ['a request', 2_000, 6_000, {}],
  ['a request after one step', 2_000, 2_650, { steps: 1 }],
  ['an unsent request', 400, 4_800, { isUnsent: true }],
  ['a setup', 400, 6_400, { work: 'setup' }],
  ['a setup with a deadline', 400, 2_000, { work: 'setup', withinMs: 2_000 }],
  ['a request', 6_000, 6_000, {}],
  ['a renewal', 6_000, 18_000, { outlastsPauses: true }],
  ['a request after a thaw', 2_000, 2_000, { applies: () => false }],
])('the second of %s, with steps of %i ms, ends after %i ms', async (_, stepMs, endMs, given) => {
  const time = new VirtualClock();
  const clock = new ClientClock(time);
  const iterations = new LoopIterations(clock, () => given.isUnsent === true);
  const count = iterations.count({
    work: 'request',
    timeoutMs: 1_000,
    withinMs: Infinity,
    ...given,
  });
  const ends: number[] = [];
  clock.startTimer(1_000, () => count.after(() => ends.push(time.monotonicMs())));
  block(time, clock, stepMs, given.steps);
  await time.advance(20_000);
  expect(ends).toEqual([endMs]);
});

guarantee(
  'a longer lease allows longer steps',
  { without: ['timeout-ignores-a-blocked-loop', 'renewal-times-out-in-a-long-step'] },
  async (library) => {
    const losses: boolean[] = [];
    for (const stepMs of [1_500, 4_000, 8_000, 25_000]) {
      const { stage, holdfast, work } = await start(library);
      const hold = await stage.run(holdfast.lock('index').acquire({ leaseMs: 10 * stepMs }));
      work(stepMs);
      await stage.advance(40 * stepMs);
      losses.push(hold.signal.aborted);
    }
    return !losses.includes(true);
  },
);

guarantee(
  'a claim that has expired in a pause is not reported as acquired',
  { without: 'old-response-grants-a-claim' },
  async (library) => {
    const { stage, holdfast, work } = await start(library);
    const paused = library.claims(holdfast, 'page').tryAcquire({ owner: 'a', leaseMs: 1_000 });
    work(4_900, 1);
    await stage.advance(4_500);
    const rival = library.claims(stage.process('rival').holdfast, 'page');
    const taken = await stage.run(rival.tryAcquire({ owner: 'b', leaseMs: 60_000 }));
    expect(taken.acquired).toBe(true);
    return !(await stage.run(paused)).acquired;
  },
);

test('a blocked holder recovers from a short outage', async () => {
  const { stage, process, holdfast, work } = await start();
  const hold = await stage.run(holdfast.lock('index').acquire({ leaseMs: 60_000 }));
  for (let lost = 0; lost < 3; lost += 1) process.next('beat', { kind: 'drop' });
  work(1_600);
  await stage.advance(120_000);
  expect(hold.signal.aborted).toBe(false);
});

test.each([0, 500])(
  'one long step does not cost a free key with timeoutMs: %i',
  async (timeoutMs) => {
    const library = await loadLibrary();
    const { stage, holdfast, work } = await start(library);
    const calls = [
      holdfast.lock('free').using(() => 'held', { timeoutMs }),
      library.once(holdfast, 'free', () => 'ran', { timeoutMs }),
    ];
    work(1_600, 1);
    expect(await stage.run(Promise.all(calls))).toEqual(['held', 'ran']);
  },
);

test('the limits that a blocked program has set stay binding', async () => {
  const bounded = await start();
  const fixed = await start(undefined, { requestTimeoutMs: 1_000 });
  for (const { process, work } of [bounded, fixed]) {
    process.isCutOff = () => true;
    work(500);
  }
  expect(await bounded.timed(bounded.holdfast.lock('a').isHeld({ timeoutMs: 1_000 }))).toBe(1_000);
  expect(await fixed.timed(fixed.holdfast.lock('a').tryAcquire({ timeoutMs: 0 }))).toBe(1_000);
});

test('once an outage shows, a blocked process gives up in time', async () => {
  const { process, holdfast, work, timed } = await start();
  process.isCutOff = () => true;
  work(500);
  await timed(holdfast.lock('a').isHeld());
  expect(await timed(holdfast.lock('a').tryAcquire({ timeoutMs: 0 }))).toBe(1_000);
});

test('in an outage, a process that is not blocked acts as it does without sockets', async () => {
  const play = async (sockets: number | undefined) => {
    const { process, holdfast, timed } = await start(undefined, { sockets });
    process.isCutOff = () => true;
    const lock = holdfast.lock('a');
    const firstMs = await timed(lock.tryAcquire({ timeoutMs: 0 }));
    return [
      firstMs,
      await timed(lock.acquire({ timeoutMs: 2_500 })),
      await timed(lock.isHeld()),
      process.sent,
    ];
  };
  expect(await play(50)).toEqual(await play(undefined));
});
