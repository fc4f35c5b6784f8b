import { describe, expect, it } from 'vitest';
import { MemoryEngine, SeededRandom, VirtualClock } from '../../../lib/testing/index.ts';
import { load, RELEASED, TODAY } from './releases.ts';

const ENTRIES = [
  '',
  '/config',
  '/group',
  '/naming',
  '/once',
  '/rate-limit',
  '/recipes',
  '/schedule',
  '/sharing',
  '/transaction',
];
const HOUR_MS = 3_600_000;
const BUSY = { code: 'export-busy' };
const TABLES = { items: ['id'] } as const;

/** A release's exports, with an instance as `holdfast`, and the clock's `sleep`. */
type Process = ReturnType<typeof load>;

/** `writer` stores a kind of row, and `reader` must understand it and go on from there. */
const KINDS: Record<string, (writer: Process, reader: Process) => Promise<void>> = {
  async 'locks, waiters and sessions'(writer, reader) {
    const hold = await writer.holdfast.lock('a').acquire();
    await writer.sleep(60_000);
    expect((await reader.holdfast.lock('a').tryAcquire()).acquired).toBe(false);
    const next = reader.holdfast.lock('a').acquire();
    await writer.sleep(1_000);
    await hold.release();
    expect((await next).token).toBeGreaterThan(hold.token);
  },
  async 'exported holds'(writer, reader) {
    const hold = await writer.holdfast.lock('a').acquire();
    const exported = JSON.stringify(await writer.exportHold(hold, { leaseMs: 60_000 }));
    const adopted = await reader.adopt(reader.holdfast, JSON.parse(exported));
    expect(await adopted.release()).toMatchObject({ outcome: 'released' });
  },
  async 'borrowed exports'(writer, reader) {
    const permit = await writer.semaphore(writer.holdfast, 'a', { permits: 2 }).acquire();
    const exported = await writer.exportHold(permit, { leaseMs: HOUR_MS });
    const borrow = (it: Process) => it.adopt(it.holdfast, exported, { repeatable: true });
    let lastToken = permit.token;
    for (const [borrower, other] of [
      [reader, writer],
      [writer, reader],
    ]) {
      const hold = await borrow(borrower);
      expect(hold.token).toBeGreaterThan(lastToken);
      lastToken = hold.token;
      // Before and after the borrower has bound its entry.
      for (const _ of [1, 2]) {
        await expect(borrow(other)).rejects.toMatchObject(BUSY);
        await expect(other.releaseExport(other.holdfast, exported)).rejects.toMatchObject(BUSY);
        await other.sleep(30_000);
      }
      await hold.release();
    }
    await reader.releaseExport(reader.holdfast, exported);
    expect((await writer.semaphore(writer.holdfast, 'a', { permits: 2 }).explain()).free).toBe(2);
  },
  async 'exports of dead borrowers'(writer, reader) {
    const hold = await writer.holdfast.lock('a').acquire();
    const exported = await writer.exportHold(hold, { leaseMs: HOUR_MS });
    await writer.adopt(writer.holdfast, exported, { repeatable: true });
    // Closing gives up on the hold, which then ends as after a crash.
    await writer.holdfast.close();
    await reader.sleep(60_000);
    expect((await reader.holdfast.lock('a').tryAcquire()).acquired).toBe(false);
    await (await reader.adopt(reader.holdfast, exported, { repeatable: true })).release();
    await reader.releaseExport(reader.holdfast, exported);
    expect((await reader.holdfast.lock('a').tryAcquire()).acquired).toBe(true);
  },
  async 'exports that are used up'(writer, reader) {
    const exported = await reader.exportHold(await reader.holdfast.lock('a').acquire(), {
      leaseMs: HOUR_MS,
    });
    const hold = await writer.adopt(writer.holdfast, exported);
    const again = reader.adopt(reader.holdfast, exported, { repeatable: true });
    await expect(again).rejects.toMatchObject({ code: 'export-stale' });
    await reader.releaseExport(reader.holdfast, exported);
    expect(await hold.release()).toEqual({ outcome: 'released' });
  },
  async elections(writer, reader) {
    const { term } = await writer.holdfast.election('a').campaign({ port: 80 });
    expect(await reader.holdfast.election('a').leader()).toMatchObject({
      term,
      value: { port: 80 },
    });
  },
  async 'resized semaphores'(...both) {
    const [first, second] = both.map((it) => it.semaphore(it.holdfast, 'a', { permits: 5 }));
    await first.resize(2);
    await first.acquire();
    await second.acquire();
    expect((await second.tryAcquire()).acquired).toBe(false);
  },
  async 'read-write locks'(...both) {
    const [first, second] = both.map((it) => it.readWriteLock(it.holdfast, 'a'));
    await first.read.acquire();
    expect((await second.write.tryAcquire()).acquired).toBe(false);
    expect((await second.read.tryAcquire()).acquired).toBe(true);
  },
  async latches(...both) {
    const [first, second] = both.map((it) => it.latch(it.holdfast, 'a', { count: 3 }));
    await first.countDown('x');
    await first.countDown('y');
    await second.countDown('x');
    expect(await second.remaining()).toBe(1);
  },
  async barriers(...both) {
    const arrivals = both.map((it, index) =>
      it.barrier(it.holdfast, 'a', { parties: 2 }).arrive({ id: `${index}`, timeoutMs: 9_000 }),
    );
    const [first, second] = await Promise.all(arrivals);
    expect(second).toEqual(first);
  },
  async 'documents, rollouts and reports'(...both) {
    const [first, second] = both.map((it) => it.config(it.holdfast, 'a'));
    const large = { text: 'ü'.repeat(100_000) };
    await first.publish(large, { note: 'large' });
    await first.publish({ n: 2 }, { rollout: { steps: [{ percent: 0, forMs: HOUR_MS }] } });
    expect((await second.get()).value).toEqual(large);
    expect(await second.history()).toMatchObject([{ version: 2 }, { version: 1, note: 'large' }]);
    await second.rollout.finish();
    await second.publish({ n: 3 }, { expectedVersion: 2 });
    expect((await first.get({ maxAgeMs: 0 })).value).toEqual({ n: 3 });
  },
  async 'aborted rollouts'(...both) {
    const [first, second] = both.map((it) => it.config(it.holdfast, 'aborted'));
    await first.publish(1);
    await first.publish(2, { rollout: { steps: [{ percent: 100, forMs: HOUR_MS }] } });
    await second.rollout.pause();
    await first.rollout.abort();
    expect((await second.get({ maxAgeMs: 0 })).value).toBe(1);
    expect(await second.rollout.resume()).toEqual({ state: 'aborted', from: 1, to: 2 });
    await first.update((value: number) => value + 10);
    expect(await second.history()).toMatchObject([{ value: 11 }, { value: 2 }, { value: 1 }]);
  },
  async groups(...both) {
    const [first, second] = both.map((it) => it.group(it.holdfast, 'a'));
    const member = { id: 'a/1', address: 'host:80', zone: 'z', weight: 2, meta: { v: 1 } };
    await first.join(member);
    await (await first.join({ id: 'gone' })).leave();
    expect((await second.view()).members).toMatchObject([member]);
  },
  async names(...both) {
    const [first, second] = both.map((it) => it.names(it.holdfast, 'a'));
    await first.claim('Zoë', { owner: 'x', meta: [1] });
    expect(await second.list()).toMatchObject([{ name: 'Zoë', owner: 'x', meta: [1] }]);
    await first.release('Zoë', { owner: 'x', holdMs: HOUR_MS });
    await expect(second.claim('ZOË', { owner: 'y' })).rejects.toMatchObject({ code: 'name-taken' });
  },
  async sequences(...both) {
    const [first, second] = both.map((it) => it.sequence(it.holdfast, 'a'));
    expect(await first.next()).toBeLessThan(await second.next());
  },
  async slots(...both) {
    const [first, second] = both.map((it) => it.slots(it.holdfast, 'a', { size: 2 }));
    await first.acquire();
    expect((await second.acquire()).number).toBe(1);
  },
  async ids(writer, reader) {
    await writer.ids(writer.holdfast, 'a', { slotBits: 1 }).ready();
    await reader.ids(reader.holdfast, 'a', { slotBits: 1 }).ready();
    const third = reader.ids(reader.holdfast, 'a', { slotBits: 1, as: 'string' });
    await expect(third.ready()).rejects.toMatchObject({ code: 'slots-full' });
  },
  async 'results of once'(writer, reader) {
    await writer.once(writer.holdfast, 'a', () => ({ n: 1 }), { keepMs: HOUR_MS });
    expect(await reader.once(reader.holdfast, 'a', () => 2, { keepMs: HOUR_MS })).toEqual({ n: 1 });
  },
  async schedules(...both) {
    const runs: number[] = [];
    for (const it of both) {
      const job = it.schedule(it.holdfast, 'a', '* * * * *', (_: unknown, dueAt: number) =>
        runs.push(dueAt),
      );
      await it.sleep(130_000);
      expect(await job.history()).toHaveLength(runs.length);
      await job.stop();
    }
    expect(runs.map((dueAt) => (dueAt - (runs[0] ?? 0)) / 60_000)).toEqual([0, 1, 2, 3]);
  },
  async partitions(...both) {
    const holds: { signal: AbortSignal }[] = [];
    const work = (hold: { signal: AbortSignal }) => {
      holds.push(hold);
      return new Promise((done) => hold.signal.addEventListener('abort', done));
    };
    for (const it of both) {
      void it.partitions(it.holdfast, 'a', work, { count: 4 });
      await it.sleep(120_000);
    }
    expect(holds.length).toBeGreaterThan(4);
    expect(holds.filter(({ signal }) => !signal.aborted)).toHaveLength(4);
  },
  async quotas(...both) {
    const times: number[] = [];
    for (const it of both) {
      const quota = it.quota(it.holdfast, 'a', { limit: 10, perMs: 60_000 });
      await quota.use(10, async () => times.push(it.clock.monotonicMs()));
    }
    expect(Math.max(...times) - Math.min(...times)).toBeGreaterThanOrEqual(60_000);
  },
  async 'rate limits'(...both) {
    const options = { limit: 2, perMs: HOUR_MS };
    const [first, second] = both.map((it) => it.rateLimit(it.holdfast, 'a', options));
    expect((await first.tryTake('key')).allowed).toBe(true);
    expect((await second.tryTake('key')).allowed).toBe(true);
    expect((await second.tryTake('key')).allowed).toBe(false);
  },
  async 'refunded rate limits'(...both) {
    const limiters = both.map((it) => it.rateLimit(it.holdfast, 'a', { limit: 9, perMs: HOUR_MS }));
    await limiters[0].tryTake('key', { units: 5 });
    await limiters[0].refund('key', { units: 3 });
    expect(await limiters[1].tryTake('key')).toMatchObject({ allowed: true, remaining: 6 });
  },
  async 'raised rate limits'(...both) {
    const plan = (it: Process, limit: number) =>
      it.rateLimit(it.holdfast, 'a', { limit, perMs: 24 * HOUR_MS });
    await plan(both[0], 10).tryTake('key', { units: 8 });
    await plan(both[0], 100).tryTake('key');
    await plan(both[1], 100).refund('key', { units: 3 });
    expect(await plan(both[1], 100).tryTake('key')).toMatchObject({ remaining: 93 });
  },
  async 'transactions and their keys'(...both) {
    const [first, second] = both.map((it) => it.transactions(it.holdfast, { tables: TABLES }));
    const count = async (tx: Process) => {
      const n = ((await tx.get('items', { id: 'a' }))?.n ?? 0) + 1;
      tx.put('items', { id: 'a', n });
      return { n };
    };
    await first.transact(count, { key: 'k' });
    expect((await second.transact(count, { key: 'k' })).value).toEqual({ n: 1 });
    expect((await second.transact(count)).value).toEqual({ n: 2 });
  },
};

/** The reader has got what it should have been refused. */
const GRANTED = 'expected true to be false';

/** How each kind fails if the reader does not see its rows: an error's code, or an assertion. */
const MISSES: Record<string, string> = {
  'locks, waiters and sessions': GRANTED,
  'exported holds': 'export-stale',
  'borrowed exports': 'export-stale',
  'exports of dead borrowers': GRANTED,
  'exports that are used up': 'export-stale',
  elections: 'expected undefined to match object { term',
  'resized semaphores': GRANTED,
  'read-write locks': GRANTED,
  latches: 'expected 2 to be 1',
  barriers: 'acquire-timeout',
  'documents, rollouts and reports': 'config-missing',
  'aborted rollouts': 'rollout-missing',
  groups: 'expected [] to match',
  names: 'expected [] to match',
  sequences: 'expected 1 to be less than 1',
  slots: 'expected +0 to be 1',
  ids: 'instead of rejecting',
  'results of once': 'expected 2 to deeply equal { n: 1 }',
  schedules: 'a length of 4 but got 2',
  partitions: 'a length of 4 but got 8',
  quotas: 'to be greater than or equal to 60000',
  'rate limits': GRANTED,
  'refunded rate limits': 'to match object { allowed: true, remaining: 6 }',
  'raised rate limits': 'to match object { remaining: 93 }',
  'transactions and their keys': 'expected { n: 2 } to deeply equal { n: 1 }',
};

function play(kind: string, writer: string, reader: string, readerNamespace = 'default') {
  const clock = new VirtualClock({ startWallMs: Date.UTC(2026, 0, 5, 0, 0, 10) });
  const engine = new MemoryEngine({ clock, tables: { memory: ['pk', 'sk'], ...TABLES } });
  const sleep = (ms: number) => new Promise<void>((done) => clock.startTimer(ms, done));
  const start = (folder: string, seed: number, namespace: string) => {
    const release = load(folder, ...ENTRIES);
    const random = new SeededRandom(seed);
    const holdfast = new release.Holdfast({ engine, clock, random, namespace, label: `p${seed}` });
    return { ...release, holdfast, clock, sleep };
  };
  const playing = KINDS[kind]?.(start(writer, 1, 'default'), start(reader, 2, readerNamespace));
  return clock.run(Promise.resolve(playing), HOUR_MS);
}

describe('beside the latest release', () => {
  describe.each(Object.keys(KINDS))('the rows of %s', (kind) => {
    it('are read today as that release wrote them', () => play(kind, RELEASED, TODAY));

    it('are read by that release as they are written today', () => play(kind, TODAY, RELEASED));

    it('are missed by a release that uses other keys', async () => {
      const ending = play(kind, RELEASED, TODAY, 'other').then(
        () => 'passed',
        ({ code, message }) => code ?? message,
      );
      expect(await ending).toMatch(MISSES[kind] ?? 'an entry in MISSES');
    });
  });
});
