import { describe, expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Hold } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { loadLibrary } from '../../../mutation/load.ts';
import {
  type AnyHold,
  hang,
  hangUntilAborted,
  LIMIT,
  REPEATING,
  SHARDED,
  USING,
  WITH_CALLBACK,
} from '../../../support/features/callbacks.ts';
import { Call } from '../../../support/stage/call.ts';
import { watchTimers } from '../../../support/stage/open-timers.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { allowWarning, captureWarnings } from '../../../support/stage/warnings.ts';

const real = await loadLibrary();
const STUCK = { code: 'hold-ended', reason: 'expired', isStuck: true };

describe.each(Object.entries(WITH_CALLBACK))('a callback of %s', (_, call) => {
  test('loses its hold at the limit after its last progress', async () => {
    allowWarning('HOLDFAST_STUCK');
    const stage = new Stage(real);
    const { holdfast, clock } = stage.process('own');
    let first: AnyHold | undefined;
    const work = async (hold: AnyHold) => {
      first ??= hold;
      const { reportProgress } = hold;
      await sleep(clock, 30_000);
      reportProgress();
      await hang();
    };
    new Call(call(real, holdfast, work, LIMIT));
    await stage.until(() => first !== undefined);
    await stage.advance(89_990);
    expect(first?.signal.aborted).toBe(false);
    await stage.advance(20);
    first?.reportProgress();
    expect(first?.signal.reason).toMatchObject(STUCK);
    expect(first?.remainingMs()).toBe(0);
  });

  test('sends the same requests with a limit as without one while it is healthy', async () => {
    const play = async (stuckAfterMs?: number) => {
      const stage = new Stage(real);
      const { holdfast, clock, sent } = stage.process('own');
      let rounds = 0;
      const work = async (hold: AnyHold) => {
        for (; rounds < 5; rounds += 1) {
          await sleep(clock, 4_000);
          if (stuckAfterMs) hold.reportProgress();
        }
      };
      new Call(call(real, holdfast, work, { stuckAfterMs }));
      await stage.until(() => rounds === 5);
      await stage.advance(10_000);
      return sent;
    };
    expect(await play(5_000)).toEqual(await play());
  });
});

describe.each(Object.entries(USING))('after a hang under a %s', (_, using) => {
  test.each([
    { how: 'ignores', work: hang, fromMs: 68_000, toMs: 80_000 },
    { how: 'obeys', work: hangUntilAborted, fromMs: 60_000, toMs: 62_000 },
  ])('that $how its signal, the next holder starts by $toMs ms', async ({ work, fromMs, toMs }) => {
    const stage = new Stage(real);
    const [own, other] = await stage.processes('own', 'other');
    await stage.run(real.semaphore(other.holdfast, 'shards', SHARDED).acquire());
    const stuck = new Call(using(real, own.holdfast, work, LIMIT));
    await stage.advance(1_000);
    const next = using(real, other.holdfast, () => stage.clock.monotonicMs());
    await stage.advance(59_200);
    expect(stuck.error).toMatchObject(STUCK);
    const startMs = await stage.run(next);
    expect(startMs).toBeGreaterThan(fromMs);
    expect(startMs).toBeLessThan(toMs);
  });
});

test("the caller gets the reason of the hold's signal, with its own line in the stack", async () => {
  const stage = new Stage(real);
  const { holdfast } = stage.process('own');
  let signal: AbortSignal | undefined;
  async function transcodeVideo() {
    await holdfast.lock('it').using((hold) => {
      ({ signal } = hold);
      return hang();
    }, LIMIT);
  }
  const error = await stage.run(transcodeVideo().catch((thrown) => thrown));
  expect(error).toBe(signal?.reason);
  expect(error.stack).toContain('transcodeVideo');
});

guarantee(
  'stuck work keeps its lock for the promised time, and is fenced when it wakes up',
  {
    without: {
      'stuck-limit-ignored': 'isReplaced',
      'stuck-hold-released-at-once': 'keepsPromise',
      'stuck-hold-not-lost': 'knowsOfLoss',
    },
  },
  async (library) => {
    allowWarning('HOLDFAST_STILL_RUNNING');
    const stage = new Stage(library);
    const { holdfast, clock } = stage.process('own');
    const holds: Hold[] = [];
    const work = async (hold: Hold) => {
      holds.push(hold);
      await sleep(clock, 100_000);
      throw new Error('nobody awaits this error');
    };
    new Call(holdfast.lock('it').using(work, LIMIT));
    new Call(holdfast.lock('it').using(work));
    await stage.advance(59_900);
    const stuck = holds[0] as Hold;
    const promisedMs = stuck.remainingMs();
    await stage.advance(1_000);
    const knowsOfLoss = stuck.ended?.isStuck === true;
    await stage.advance(promisedMs - 1_000);
    const keepsPromise = holds.length === 1;
    await stage.advance(10_000);
    const isReplaced = (holds[1]?.token ?? 0) > stuck.token;
    await stage.advance(30_000);
    const sparesNext = await stage.run(holdfast.lock('it').isHeld());
    return { knowsOfLoss, keepsPromise, isReplaced, sparesNext };
  },
);

guarantee(
  'only the time since the last progress counts, and not the wait for the lock',
  { without: { 'progress-ignored': 'succeeds', 'stuck-timer-outlives-work': 'leavesNoTimer' } },
  async (library) => {
    const stage = new Stage(library);
    const { holdfast, clock } = stage.process('own');
    const openTimers = watchTimers(clock);
    const lock = holdfast.lock('it');
    new Call(lock.using(() => sleep(clock, 70_000)));
    const inner = async (hold: Hold) => {
      await sleep(clock, 50_000);
      hold.reportProgress();
      await sleep(clock, 50_000);
      return 'done';
    };
    const call = new Call(lock.using(() => lock.using(inner, { reentrant: true }), LIMIT));
    await stage.advance(175_000);
    await stage.run(holdfast.close());
    return { succeeds: call.result === 'done', leavesNoTimer: openTimers().length === 0 };
  },
);

test('a stuck reentrant call loses the hold of its outer call', async () => {
  const stage = new Stage(real);
  const lock = stage.process('own').holdfast.lock('it');
  const outer = lock.using(() => lock.using(hang, { reentrant: true, ...LIMIT }).catch(() => {}));
  await expect(stage.run(outer)).rejects.toMatchObject(STUCK);
});

guarantee(
  'work that has released its hold neither harms nor helps the next caller of its process',
  {
    without: {
      'stuck-limit-outlasts-release': 'isSpared',
      'progress-of-earlier-holder-counts': 'isStuckInTime',
    },
  },
  async (library) => {
    const stage = new Stage(library);
    const { holdfast, clock } = stage.process('own');
    const goOn = async (hold: Hold) => {
      await hold.release();
      await sleep(clock, 40_000);
      hold.reportProgress();
      return 'done';
    };
    const first = new Call(holdfast.lock('it').using(goOn, { stuckAfterMs: 10_000 }));
    const next = new Call(holdfast.lock('it').using(hangUntilAborted, LIMIT));
    await stage.advance(59_000);
    const isSpared = !next.isOver;
    await stage.advance(2_000);
    return { succeeds: first.result === 'done', isSpared, isStuckInTime: next.isOver };
  },
);

guarantee(
  'a downgrade keeps the limit',
  { without: 'stuck-limit-ends-with-downgrade' },
  async (library) => {
    const stage = new Stage(library);
    const { write } = library.readWriteLock(stage.process('own').holdfast, 'it');
    new Call(write.using((hold) => hold.downgrade().then(hang), LIMIT));
    await stage.advance(80_000);
    return (await stage.run(write.tryAcquire())).acquired;
  },
);

guarantee(
  'close() waits for the cleanup of stuck work, even if a listener of its signal calls it',
  { without: 'stuck-cleanup-not-awaited' },
  async (library) => {
    const stage = new Stage(library);
    const { holdfast, clock } = stage.process('own');
    let isClean = false;
    const closed = new Promise<boolean>((resolve) => {
      const work = async (hold: Hold) => {
        hold.signal.addEventListener('abort', () => resolve(holdfast.close().then(() => isClean)));
        await hold.whenEnded();
        await sleep(clock, 3_000);
        isClean = true;
      };
      new Call(holdfast.lock('it').using(work, LIMIT));
    });
    return stage.run(closed);
  },
);

guarantee(
  "a member that leaves, and close(), don't shorten the lease of stuck work",
  { without: 'stuck-lease-cut-short' },
  async (library) => {
    const stage = new Stage(library);
    const [{ holdfast }, other] = await stage.processes('own', 'other');
    const member = await stage.run(library.group(holdfast, 'servers').join({ address: 'here' }));
    await expect(stage.run(holdfast.lock('it').using(hang, LIMIT))).rejects.toMatchObject(STUCK);
    await stage.run(member.leave());
    void holdfast.close();
    await stage.advance(1_000);
    return !(await stage.run(other.holdfast.lock('it').tryAcquire())).acquired;
  },
);

guarantee(
  'an item that hung long ago does not keep the hold around it',
  { without: ['stuck-work-never-abandoned', 'abandoned-calls-keep-outer-holds'] },
  async (library) => {
    const stage = new Stage(library);
    const [{ holdfast, clock }, other] = await stage.processes('own', 'other');
    const item = () => holdfast.lock('part').using(hang);
    const outer = holdfast.lock('outer').using(async () => {
      await holdfast
        .lock('item')
        .using(item, LIMIT)
        .catch(() => {});
      await sleep(clock, 30_000);
      throw new Error('shut down');
    });
    await expect(stage.run(outer)).rejects.toThrow('shut down');
    return (await stage.run(other.holdfast.lock('outer').tryAcquire())).acquired;
  },
);

guarantee(
  'a leader that hangs in each term leads again, and warns once a minute',
  {
    without: {
      'stuck-leader-silent': 'warns',
      'stuck-warning-only-once': 'warnsAgain',
      'stuck-warnings-flood': 'warnsRarely',
    },
  },
  async (library) => {
    const warnings = captureWarnings();
    const stage = new Stage(library);
    const { holdfast } = stage.process('own');
    let terms = 0;
    const work = (hold: AnyHold) => (++terms <= 9 ? hangUntilAborted(hold) : 'recovered');
    const leading = REPEATING.lead(library, holdfast, work, { stuckAfterMs: 10_000 });
    expect(await stage.run(leading)).toBe('recovered');
    const { length } = warnings.filter((each) => each.includes('exceeded stuckAfterMs'));
    return { warns: length > 0, warnsAgain: length > 1, warnsRarely: length <= 2 };
  },
);

test.each(Object.entries(REPEATING))('%s goes on within 80 s of a hang', async (_, call) => {
  const warnings = captureWarnings();
  const stage = new Stage(real);
  let starts = 0;
  const work = () => (++starts === 1 ? hang() : 'recovered');
  new Call(call(real, stage.process('own').holdfast, work, LIMIT));
  await stage.advance(80_000);
  expect(starts).toBe(2);
  expect(warnings).toEqual([expect.stringContaining('exceeded stuckAfterMs')]);
});

test.each(Object.entries(REPEATING))(
  'the warning of %s names only inner holds',
  async (_, call) => {
    const warnings = captureWarnings();
    const stage = new Stage(real);
    const { holdfast } = stage.process('own');
    new Call(holdfast.lock('beside').using(hang));
    const work = async () => {
      await holdfast.lock('released').using(() => {});
      await holdfast.lock('outbox').using(() => real.once(holdfast, 'mail/1', hang));
    };
    new Call(call(real, holdfast, work, LIMIT));
    await stage.until(() => warnings.length > 0);
    expect(warnings[0]).toContain("still holds lock 'outbox', once 'mail/1'. ");
  },
);

test('the warning of a stuck leader names three inner holds, and counts the others', async () => {
  const warnings = captureWarnings();
  const stage = new Stage(real);
  const { holdfast } = stage.process('own');
  const work = () => Promise.all([...'abcde'].map((name) => holdfast.lock(name).using(hang)));
  new Call(REPEATING.lead(real, holdfast, work, LIMIT));
  await stage.until(() => warnings.length > 0);
  expect(warnings[0]).toContain("lock 'a', lock 'b', lock 'c' and 2 more. ");
});

test('a stuck leader queues behind its standby', async () => {
  allowWarning('HOLDFAST_STUCK');
  const stage = new Stage(real);
  const [own, other] = await stage.processes('own', 'other');
  new Call(REPEATING.lead(real, own.holdfast, hangUntilAborted, LIMIT));
  await stage.advance(1_000);
  const standby = REPEATING.lead(real, other.holdfast, () => stage.clock.monotonicMs());
  expect(await stage.run(standby)).toBeLessThan(62_000);
});

guarantee(
  'only the stuck partition starts again, and onError is told once',
  { without: 'stuck-partition-unreported' },
  async (library) => {
    const stage = new Stage(library);
    const starts: number[] = [];
    const told: number[] = [];
    const work = (_: Hold, number: number) => starts.push(number) <= 2 && number === 1 && hang();
    const options = { count: 2, onError: (_: unknown, of: number) => told.push(of), ...LIMIT };
    new Call(library.partitions(stage.process('own').holdfast, 'it', work, options));
    await stage.advance(150_000);
    expect(starts.toSorted()).toEqual([0, 1, 1]);
    return told.join() === '1';
  },
);
