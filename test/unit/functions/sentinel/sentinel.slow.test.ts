import { describe, expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { guarantee } from '../../../mutation/control.ts';
import {
  BOUND_MS,
  INTERVAL_MS,
  QUIET_MS,
  SentinelStage,
  type Sentinels,
} from '../../../support/features/sentinels.ts';

describe('the sentinel', () => {
  test('finds dead members of a group without watchers, and stops when it is empty', async () => {
    const stage = new SentinelStage();
    const [a, b] = await stage.processes('a', 'b');
    const membership = await stage.enters(a);
    await stage.enters(b);
    await stage.advance(60_000);
    expect(stage.links).toBe(1);
    b.die();
    await stage.advance(BOUND_MS);
    expect([stage.isMember('a'), stage.isMember('b')]).toEqual([true, false]);
    await stage.run(membership.leave());
    await stage.advance(QUIET_MS);
    expect(stage.chain).toMatchObject({ runs: false });
    expect(stage.queue.pending).toEqual([]);
    const { steps } = stage;
    await stage.advance(3_600_000);
    expect(stage.steps).toBe(steps);
  });

  test('restarts with the next join, under a new number', async () => {
    const stage = new SentinelStage();
    const [a, b] = await stage.processes('a', 'b');
    const membership = await stage.enters(a);
    await stage.run(membership.leave());
    await stage.advance(QUIET_MS);
    const { chain } = stage.chain;
    await stage.enters(b);
    await stage.advance(INTERVAL_MS);
    expect(stage.chain.runs).toBe(true);
    expect(stage.chain.chain).toBeGreaterThan(chain);
    expect(stage.links).toBe(1);
  });

  test('runs once per group, however many join at once', async () => {
    const stage = new SentinelStage();
    const processes = await stage.processes('a', 'b', 'c', 'd', 'e');
    await stage.run(Promise.all(processes.map((process) => stage.enters(process))), 60_000);
    await stage.advance(QUIET_MS);
    expect(stage.links).toBe(1);
    expect(stage.served.filter((served) => served === 'begun')).toHaveLength(1);
  });

  test('leaves the sweep to watchers if there are any', async () => {
    const stage = new SentinelStage();
    const [a] = await stage.processes('a');
    await stage.enters(a);
    await stage.run(stage.group(a).follow());
    await stage.advance(60_000);
    expect(stage.head()).toMatchObject({ sweptBy: 'a' });
    expect(stage.links).toBe(1);
  });

  test('needs six requests and a message per interval', async () => {
    const stage = new SentinelStage();
    const [a] = await stage.processes('a');
    await stage.enters(a);
    await stage.advance(60_000);
    const before = stage.steps;
    await stage.advance(10 * INTERVAL_MS);
    // Chain, head, claim, query, members, turn, and the message.
    expect(stage.steps - before).toBe(70);
  });
});

describe('a chain', () => {
  test('whose message was lost is restarted by the hourly schedule', async () => {
    const stage = new SentinelStage();
    const [a, b] = await stage.processes('a', 'b');
    await stage.enters(a);
    await stage.enters(b);
    await stage.advance(INTERVAL_MS);
    expect(await stage.restart()).toBe(0);
    stage.queue.loses = () => true;
    await stage.advance(2 * INTERVAL_MS);
    stage.queue.loses = () => false;
    expect(stage.links).toBe(0);
    b.die();
    await stage.advance(600_000);
    expect(stage.isMember('b')).toBe(true);
    expect(await stage.restart({ onlyParked: true })).toBe(0);
    expect(await stage.restart()).toBe(1);
    await stage.advance(QUIET_MS);
    expect([stage.isMember('b'), stage.links]).toEqual([false, 1]);
  });

  test('is not duplicated if the schedule wrongly restarts it', async () => {
    const stage = new SentinelStage();
    const [a] = await stage.processes('a');
    await stage.enters(a);
    await stage.advance(INTERVAL_MS);
    stage.dated = false;
    expect(await stage.restart()).toBe(1);
    await stage.advance(QUIET_MS);
    expect(stage.links).toBe(1);
  });
});

guarantee(
  'sentinel: copies of a message die out',
  { without: ['sentinel-copies-send-on', 'sentinel-turn-taken-by-all'] },
  async (library) => {
    const stage = new SentinelStage(library);
    const [a] = await stage.processes('a');
    await stage.enters(a);
    stage.queue.copies = () => 2;
    await stage.advance(3 * INTERVAL_MS);
    stage.queue.copies = () => 1;
    await stage.advance(QUIET_MS);
    return stage.links === 1;
  },
);

guarantee(
  'sentinel: a chain ends when no member is left',
  { without: { 'sentinel-never-ends': 'leavesNoMessage' } },
  async (library) => {
    const stage = new SentinelStage(library);
    const [a] = await stage.processes('a');
    const membership = await stage.enters(a);
    await stage.run(membership.leave());
    await stage.advance(QUIET_MS);
    return { leavesNoMessage: stage.links === 0, isMarkedAsEnded: !stage.chain.runs };
  },
);

guarantee(
  'sentinel: a member that joins while the chain is ending is watched',
  { without: 'sentinel-end-overlooks-joins' },
  async (library) => {
    const stage = new SentinelStage(library);
    const [a, b] = await stage.processes('a', 'b');
    const membership = await stage.enters(a);
    await stage.run(membership.leave());
    let joining: Promise<unknown> | undefined;
    stage.afterSweep = async () => {
      if (joining !== undefined) return;
      joining = stage.group(b).join({ id: 'b', leaseMs: 6_000 });
      await joining;
      stage.tellOfJoin();
      await sleep(stage.clock, 1_000);
    };
    await stage.advance(QUIET_MS);
    if (joining === undefined) throw new Error('no sentinel has checked the group');
    return stage.links === 1;
  },
);

guarantee(
  'sentinel: a chain continues, wherever its process dies',
  { without: ['sentinel-begun-and-forgotten', 'sentinel-turn-lost-in-a-crash'] },
  async (library) => {
    // The message of a join takes three steps, and each later one seven.
    for (let step = 1; step <= 10; step += 1) {
      const stage = new SentinelStage(library);
      stage.crashAt = (at) => (at === step ? 'before' : undefined);
      const [a] = await stage.processes('a');
      await stage.enters(a);
      await stage.advance(2 * QUIET_MS);
      if (stage.crashes !== 1) throw new Error(`nobody has died at step ${step}`);
      if (stage.links !== 1) return false;
    }
    return true;
  },
);

guarantee(
  'sentinel: the schedule restarts a chain whose message was lost',
  { without: 'sentinel-halt-unnoticed' },
  async (library) => {
    const stage = new SentinelStage(library);
    const [a] = await stage.processes('a');
    await stage.enters(a);
    stage.queue.loses = (body) => body.includes('link');
    await stage.advance(600_000);
    stage.queue.loses = () => false;
    const lost = stage.links;
    await stage.restart();
    expect(lost).toBe(0);
    return stage.links === 1;
  },
);

/** Returns a stage whose group has a member and a running chain, whose message is lost. */
async function withLostMessage(library: Sentinels) {
  const stage = new SentinelStage(library);
  const [a, b] = await stage.processes('a', 'b');
  await stage.enters(a);
  stage.queue.loses = (body) => body.includes('link');
  await stage.advance(2 * INTERVAL_MS);
  stage.queue.loses = () => false;
  expect([stage.links, stage.chain.runs]).toEqual([0, true]);
  return { stage, b };
}

guarantee(
  'sentinel: joins resume a chain that is five minutes overdue, and only once',
  { without: { 'sentinel-not-resumed-by-a-join': 'resumesOneChain' } },
  async (library) => {
    const { stage, b } = await withLostMessage(library);
    await stage.enters(b);
    await stage.advance(310_000);
    const isPatient = stage.links === 0;
    for (let joins = 0; joins < 3; joins += 1) stage.tellOfJoin();
    await stage.advance(QUIET_MS);
    return { isPatient, resumesOneChain: stage.links === 1 };
  },
);

guarantee(
  'sentinel: with a new queue, a chain resumes before it is overdue',
  { without: 'sentinel-trusts-a-new-queue' },
  async (library) => {
    const { stage } = await withLostMessage(library);
    await stage.restart({ isQueueNew: true });
    await stage.advance(QUIET_MS);
    return stage.links === 1;
  },
);
