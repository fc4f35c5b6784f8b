import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import type { Failure } from '../../../lib/core/table/engine.ts';
import { aborted } from '../../../lib/core/util/abort.ts';
import { Holdfast, InvalidArgumentError } from '../../../lib/index.ts';
import { MemoryEngine, VirtualClock } from '../../../lib/testing/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';

describe('a lock', () => {
  test('costs one write to take and one to release, also the first of a process', async () => {
    const stage = new Stage();
    const { holdfast, sent } = stage.process('a');
    for (let round = 0; round < 3; round += 1) {
      await stage.run(holdfast.lock('it').using(() => undefined));
    }
    expect(sent).toEqual(Array(3).fill(['taken', 'released']).flat());
  });

  test('names the holder when a try fails, in one request', async () => {
    const stage = new Stage();
    const [a, b, c] = [stage.process('a'), stage.process('b'), stage.process('c')];
    const { token } = await stage.run(a.holdfast.lock('it').acquire());
    void b.holdfast.lock('it').acquire();
    await stage.advance(500);
    const result = await stage.run(c.holdfast.lock('it').tryAcquire());
    const holder = { label: 'a', units: 1, token, session: undefined };
    expect(result).toMatchObject({ acquired: false, free: 0, holders: [holder], waiting: ['b'] });
    expect(c.sent).toEqual(['taken']);
  });

  test('can be taken from its holder by an operator', async () => {
    const stage = new Stage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    const hold = await stage.run(a.holdfast.lock('it').acquire());
    await stage.advance(10_000);
    const lock = b.holdfast.lock('it');
    const [holder] = (await stage.run(lock.explain())).holders;
    await stage.run(lock.end(holder?.id ?? ''));
    await stage.run(lock.acquire());
    expect(hold.signal.reason).toMatchObject({ reason: 'ended-by-force' });
  });
});

describe('a holder that never renews its hold', () => {
  const KINDS = {
    lock: (_: Library, holdfast: Holdfast) => holdfast.lock('it'),
    'sharded semaphore': (library: Library, holdfast: Holdfast) =>
      library.semaphore(holdfast, 'it', { permits: 4, shards: 2 }),
  };

  /** An operator beside a function without the wrapper, which has a hold for ten minutes. */
  async function begin(library: Library, open: (typeof KINDS)[keyof typeof KINDS]) {
    const table = new library.VirtualTable();
    const run = <Result>(work: Promise<Result>) => table.clock.run(work);
    const fn = table.function('fn', ({ holdfast }) => async () => {
      await open(library, holdfast).acquire({ leaseMs: 600_000 });
    });
    await run(fn.invoke({}));
    const it = open(library, table.process('operator').holdfast);
    const findId = async () => (await run(it.explain())).holders[0]?.id;
    const id = (await findId()) as string;
    const end = (options = {}) => run(it.end(id, options).then(() => 'ended', String));
    return { table, end, isStillHeld: async () => (await findId()) === id };
  }

  for (const [kind, open] of Object.entries(KINDS)) {
    guarantee(
      `keeps its ${kind} until an end is immediate`,
      { without: { 'plain-end-of-a-holder-beyond-notice': 'survivesPlainEnd' } },
      async (library) => {
        const { end, isStillHeld } = await begin(library, open);
        const namesOption = /immediate: true.*--immediate/.test(await end());
        const survivesPlainEnd = await isStillHeld();
        await end({ immediate: true });
        return { namesOption, survivesPlainEnd, isFreed: !(await isStillHeld()) };
      },
    );
  }

  test('needs no immediate end once its lease is over', async () => {
    const { table, end } = await begin(await loadLibrary(), KINDS.lock);
    await table.clock.advance(700_000);
    expect(await end()).toBe('ended');
  });
});

describe('using a lock', () => {
  test('throws what the body throws, even during an outage', async () => {
    const stage = new Stage();
    const a = stage.process('a');
    const failure = new Error('of the body');
    const using = a.holdfast.lock('it').using(() => {
      a.isCutOff = () => true;
      throw failure;
    });
    await expect(stage.run(using)).rejects.toBe(failure);
  });

  test('throws if the hold was lost, even if the body succeeded', async () => {
    const stage = new Stage();
    const a = stage.process('a');
    const using = a.holdfast.lock('it').using(async ({ signal }) => {
      a.isCutOff = () => true;
      await aborted(signal);
      return 'done';
    });
    const lost = { code: 'hold-ended', reason: 'not-renewed' };
    await expect(stage.run(using)).rejects.toMatchObject(lost);
  });

  test('releases at the end of an `await using` block, and keeps its error', async () => {
    const stage = new Stage();
    const { holdfast, sent } = stage.process('a');
    const failure = new Error('of the block');
    const block = async () => {
      await using hold = await holdfast.lock('it').acquire();
      throw hold.remainingMs() > 0 ? failure : new Error('not held');
    };
    await expect(stage.run(block())).rejects.toBe(failure);
    expect(sent).toEqual(['taken', 'released']);
  });
});

/** An instance whose table fails every write. */
function failing(failure: Failure) {
  const clock = new VirtualClock();
  const engine = new MemoryEngine({ tables: { table: ['pk', 'sk'] }, clock });
  engine.write = () => Promise.resolve({ kind: 'failed', failure });
  engine.get = () => Promise.resolve({ kind: 'failed', failure });
  return { clock, lock: new Holdfast({ engine, table: 'table', clock }).lock('it') };
}

describe('a failure of the table is not contention', () => {
  const throttled = { reason: 'throttled', retryable: true, message: 'rate exceeded' } as const;

  test.each([
    ['tryAcquire', 5_000],
    ['acquire', 30_000],
  ] as const)('throttling ends %s after %i ms', async (call, limitMs) => {
    const { clock, lock } = failing(throttled);
    const attempt: Promise<unknown> = lock[call]();
    await expect(clock.run(attempt)).rejects.toMatchObject({
      code: 'store-unavailable',
      message: expect.stringMatching(/lock 'it': throttled: rate exceeded/),
    });
    expect(clock.monotonicMs()).toBeGreaterThan(limitMs);
    expect(clock.monotonicMs()).toBeLessThan(limitMs + 2_000);
  });

  test.each(['access-denied', 'table-missing'] as const)(
    'all waiters get the error at once: %s',
    async (reason) => {
      const { clock, lock } = failing({ reason, retryable: false, message: 'in words' });
      const waits = [lock.acquire(), lock.acquire()];
      for (const wait of waits) await expect(wait).rejects.toMatchObject({ code: reason });
      expect(clock.monotonicMs()).toBeLessThan(100);
    },
  );
});

function invocation(leftMs: number) {
  return { getRemainingTimeInMillis: () => leftMs };
}

describe('in Lambda', () => {
  test.each([3_000, 30_000, 15 * 60_000])(
    'a hold lasts until the end of an invocation with %i ms left, and not much longer',
    async (leftMs) => {
      const stage = new Stage();
      const { holdfast } = stage.process('a', { mode: 'lambda' });
      holdfast.beginInvocation(invocation(leftMs));
      const hold = await stage.run(holdfast.lock('it').acquire());
      expect(stage.clock.pendingTimers).toBe(0);
      const remainingMs = stage.clock.monotonicMs() + hold.remainingMs();
      expect(remainingMs).toBeGreaterThanOrEqual(leftMs);
      expect(remainingMs).toBeLessThan(1.03 * leftMs + 5_000);
    },
  );

  test('a hold left by an invocation is lost when the next one begins', async () => {
    const stage = new Stage();
    const { holdfast, clock } = stage.process('a', { mode: 'lambda' });
    holdfast.beginInvocation(invocation(60_000));
    const hold = await stage.run(holdfast.lock('it').acquire());
    // Frozen, but not until the end of the hold.
    clock.suspend();
    await stage.advance(10_000);
    clock.resume();
    holdfast.beginInvocation(invocation(60_000));
    expect(hold.signal.reason).toMatchObject({ code: 'hold-ended', reason: 'expired' });
    expect(hold.remainingMs()).toBe(0);
  });

  test('acquire needs a lease or an earlier call of beginInvocation', async () => {
    const stage = new Stage();
    const { holdfast, sent } = stage.process('a', { mode: 'lambda' });
    const error = await stage.run(
      holdfast
        .lock('it')
        .acquire()
        .catch((reason: unknown) => reason),
    );
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect((error as Error).message).toContain('beginInvocation(context)');
    expect(sent).toEqual([]);
    const hold = await stage.run(holdfast.lock('it').acquire({ leaseMs: 6_000 }));
    expect(hold.remainingMs()).toBeGreaterThan(0);
  });

  guarantee(
    'a call that fails for want of a lease leaves nothing behind, and the next one succeeds',
    { without: { 'failed-call-keeps-listening': 'stopsListening' } },
    async (library) => {
      const stage = new Stage(library);
      const { holdfast } = stage.process('a', { mode: 'lambda' });
      const { signal } = new AbortController();
      await holdfast
        .lock('it')
        .acquire({ signal })
        .catch(() => undefined);
      const stopsListening = getEventListeners(signal, 'abort').length === 0;
      holdfast.beginInvocation(invocation(60_000));
      const next = holdfast.lock('it').acquire({ timeoutMs: 1_000 });
      return { stopsListening, nextSucceeds: await stage.run(next.then(Boolean, () => false)) };
    },
  );
});
