import { describe, expect, test } from 'vitest';
import { invocationsOf } from '../../../../lib/core/lambda/invocations.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { Lock } from '../../../../lib/locks/lock.ts';
import { guarantee } from '../../../mutation/control.ts';
import { HoldStage, LEASE_MS } from '../../../support/features/holds.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

describe('closing', () => {
  test('aborts bodies, renews their holds until they end, and releases them', async () => {
    const stage = new HoldStage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    const saw: string[] = [];
    const body = new Lock(a.holds, 'it').using(async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      saw.push(String(signal.reason.code));
      await sleep(a.clock, 2 * LEASE_MS);
      saw.push((await stage.row()).holders.map(({ id }) => id.slice(0, 1)).join());
    });
    await stage.advance(100);
    const next = b.queue().acquire();
    await stage.advance(3_000);
    const closed = a.holds.close(60_000);
    await stage.run(body);
    expect(saw).toEqual(['closed', 'a']);
    expect(await stage.run(closed)).toEqual({ unreleased: [] });
    expect((await stage.run(next)).remainingMs()).toBeGreaterThan(0);
  });

  test.each([
    ['overlaps with the next process in a partition', true, ['next begins', 'work stops']],
    ['keeps the next process out if it reaches the table', false, ['work stops', 'next begins']],
  ])('with work that stops within its timeout %s', async (_, isPartitioned, order) => {
    const stage = new HoldStage();
    const [old, next] = [stage.process('old'), stage.process('next')];
    const events: string[] = [];
    const first = new Lock(old.holds, 'it').using(async (hold) => {
      await hold.whenEnded();
      await sleep(old.clock, 25_000);
      events.push('work stops');
    });
    await stage.advance(100);
    const second = new Lock(next.holds, 'it').using(() => events.push('next begins'));
    await stage.advance(20_000);
    old.isCutOff = () => isPartitioned;
    await stage.run(Promise.allSettled([old.holds.close(28_000), first, second]));
    expect(events).toEqual(order);
  });

  test('ends every wait at once, and leaves no waiter in the row', async () => {
    const stage = new HoldStage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    await stage.run(a.queue().acquire());
    const wait = b.queue().acquire();
    await stage.advance(500);
    const closed = b.holds.close(5_000);
    await expect(stage.run(wait, 20)).rejects.toMatchObject({ code: 'closed' });
    await stage.run(closed);
    expect(stage.row().queue).toEqual([]);
    await expect(b.queue().acquire()).rejects.toMatchObject({ code: 'closed' });
  });

  test('reports holds that were not released in time', async () => {
    allowWarning('HOLDFAST_STILL_RUNNING');
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    await stage.advance(10_000);
    const { unreleased } = await stage.run(a.holds.close(1_000));
    expect(unreleased).toEqual([{ name: "lock 'it'", token: hold.token }]);
    expect(hold.remainingMs()).toBeGreaterThan(0);
    await stage.advance(LEASE_MS);
    expect(hold.remainingMs()).toBe(0);
  });
});

describe('a body under a hold', () => {
  test('keeps the process alive until it ends', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const end = new AbortController();
    const body = new Lock(a.holds, 'it').using(async () => {
      await new Promise((resolve) => end.signal.addEventListener('abort', resolve));
    });
    await stage.advance(20);
    await expect(stage.clock.runUntilIdle(60_000)).rejects.toThrow('not idle');
    end.abort();
    await stage.run(body);
    await stage.clock.runUntilIdle(60_000);
  });

  test('learns of the loss of its hold without waiting for the table', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const body = new Lock(a.holds, 'it').using(async ({ signal }) => {
      a.isCutOff = () => true;
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      return stage.clock.monotonicMs();
    });
    await expect(stage.run(body)).rejects.toMatchObject({ reason: 'not-renewed' });
    expect(stage.clock.monotonicMs()).toBeLessThan(LEASE_MS + 2_000);
  });

  test('can acquire the same lock again with the option `reentrant`', async () => {
    const stage = new HoldStage();
    const lock = new Lock(stage.process('a').holds, 'it');
    const tokens = await stage.run(
      lock.using((outer) => {
        return lock.using((inner) => [outer.token, inner.token], { reentrant: true });
      }),
    );
    expect(tokens[0]).toBe(tokens[1]);
  });
});

describe('without background work', () => {
  test('a hold lasts for its original lease, and starts no timer', async () => {
    const stage = new HoldStage();
    const a = stage.process('a', { mode: 'lambda' });
    const hold = await stage.run(a.queue({ leaseMs: 20_000 }).acquire());
    expect(stage.clock.pendingTimers).toBe(0);
    await stage.advance(17_000);
    expect(hold.remainingMs()).toBeGreaterThan(0);
    await stage.advance(5_000);
    expect(hold.ended?.reason).toBe('expired');
  });

  test('a hold that was handed over gets a full lease', async () => {
    const stage = new HoldStage();
    const [a, b] = [stage.process('a'), stage.process('b', { mode: 'lambda' })];
    const hold = await stage.run(a.queue().acquire());
    const next = b.queue({ leaseMs: 20_000 }).acquire();
    await stage.advance(200);
    await stage.run(hold.release());
    expect((await stage.run(next)).remainingMs()).toBeGreaterThan(17_000);
    expect(b.sent.filter((name) => name !== 'read')).toEqual(['taken', 'joined', 'taken']);
  });

  test('all holds have ended when the next invocation begins', async () => {
    const stage = new HoldStage();
    const a = stage.process('a', { mode: 'lambda' });
    const hold = await stage.run(a.queue().acquire());
    invocationsOf(a.holds.runtime).begin({ getRemainingTimeInMillis: () => 60_000 });
    expect(hold.remainingMs()).toBe(0);
  });
});

guarantee(
  'closing lists a hold whose release has not arrived',
  { without: 'lost-release-unreported' },
  async (library) => {
    const stage = new HoldStage(library);
    const { holdfast, network } = stage.process('a');
    await stage.run(holdfast.lock('earlier').using(() => undefined));
    void holdfast.lock('it').using((hold) => hold.whenEnded());
    await stage.advance(1_000);
    network.isolate();
    const { unreleased } = await stage.run(holdfast.close());
    return unreleased.map(({ name }) => name).join() === "lock 'it'";
  },
);

guarantee(
  'closing lists a hold whose short lease ran out while its release was retried',
  { without: 'expired-release-unreported' },
  async (library) => {
    const stage = new HoldStage(library);
    const { holdfast, network } = stage.process('a');
    void holdfast.lock('it').using((hold) => hold.whenEnded(), { leaseMs: 3_000 });
    await stage.advance(100);
    network.isolate();
    const { unreleased } = await stage.run(holdfast.close());
    return unreleased.map(({ name }) => name).join() === "lock 'it'";
  },
);

guarantee(
  'closing from inside a callback lists a hold whose release has not arrived',
  { without: 'lost-release-unreported' },
  async (library) => {
    const stage = new HoldStage(library);
    const { holdfast, network } = stage.process('a');
    const closing = holdfast.lock('outer').using(async () => {
      const hold = await holdfast.lock('it').acquire();
      network.isolate();
      void hold.release();
      return holdfast.close();
    });
    const { unreleased } = await stage.run(closing);
    return unreleased.some(({ name }) => name === "lock 'it'");
  },
);

guarantee(
  'closing fails a wait only after it has left the queue',
  { without: 'closed-before-leaving' },
  async (library) => {
    const stage = new HoldStage(library);
    const [a, b] = [stage.process('a'), stage.process('b')];
    await stage.run(a.queue().acquire());
    const waits = [1, 2].map(() => b.queue().acquire());
    await stage.advance(500);
    void b.holds.close(5_000);
    await expect(stage.run(Promise.all(waits))).rejects.toMatchObject({ code: 'closed' });
    return stage.row().queue.length === 0;
  },
);
