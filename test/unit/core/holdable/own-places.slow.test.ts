import { describe, expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Holdfast, PlaceOptions, UsingOptions } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';

const lib = await loadLibrary();
const OWN = { ownPlace: true } as const;

interface Usable {
  using(body: () => unknown, options?: PlaceOptions): Promise<unknown>;
}

/** Resources that only one caller at a time can hold. */
const EXCLUSIVE: Readonly<Record<string, (holdfast: Holdfast) => Usable>> = {
  'a lock': (holdfast) => holdfast.lock('it'),
  'several locks': (holdfast) => lib.locks(holdfast, ['it', 'other']),
  'a write lock': (holdfast) => lib.readWriteLock(holdfast, 'it').write,
  'a semaphore': (holdfast) => lib.semaphore(holdfast, 'it', { permits: 1 }),
};

describe('ownPlace', () => {
  test('lists each caller in the queue, which otherwise has the process once', async () => {
    const stage = new Stage();
    const [job, own, shared] = await stage.processes('job', 'own', 'shared');
    await stage.run(job.holdfast.lock('it').acquire());
    for (const _ of [1, 2, 3]) {
      void own.holdfast.lock('it').acquire(OWN);
      void shared.holdfast.lock('it').acquire({ ownPlace: false });
      await stage.advance(200);
    }
    const { waiting } = await stage.run(job.holdfast.lock('it').explain());
    expect(waiting.toSorted()).toEqual(['own', 'own', 'own', 'shared']);
  });

  test.each(Object.entries(EXCLUSIVE))(
    'keeps the callers of %s apart, and serves all, while requests fail',
    async (_, open) => {
      const stage = new Stage();
      const [server] = await stage.processes('server');
      server.network.setRates({ 'request-dropped': 0.05, 'answer-lost': 0.05, duplicated: 0.05 });
      let [inside, most, served] = [0, 0, 0];
      const work = async () => {
        inside += 1;
        most = Math.max(most, inside);
        await sleep(server.clock, 50);
        inside -= 1;
        served += 1;
      };
      const use = (_: unknown, at: number) =>
        open(server.holdfast).using(work, { ownPlace: at % 4 > 0 });
      await stage.run(Promise.all(Array.from({ length: 12 }, use)));
      expect({ most, served }).toEqual({ most: 1, served: 12 });
    },
  );

  test('still refuses to wait for its own hold, and reenters it if told so', async () => {
    const stage = new Stage();
    const lock = stage.process('a').holdfast.lock('it');
    const nest = (inner: UsingOptions) => lock.using(() => lock.using(() => 'inner', inner), OWN);
    await expect(stage.run(nest(OWN))).rejects.toMatchObject({ code: 'already-held' });
    expect(await stage.run(nest({ ...OWN, reentrant: true }))).toBe('inner');
  });

  test('leaves no place behind at a timeout or at close()', async () => {
    const stage = new Stage();
    const [job, server] = await stage.processes('job', 'server');
    await stage.run(job.holdfast.lock('it').acquire());
    const calls = [500, 500, undefined, undefined].map((timeoutMs) =>
      server.holdfast
        .lock('it')
        .acquire({ ...OWN, timeoutMs })
        .catch(({ code }) => code),
    );
    await stage.advance(1_000);
    await stage.run(server.holdfast.close());
    const codes = await Promise.all(calls);
    expect(codes).toEqual(['acquire-timeout', 'acquire-timeout', 'closed', 'closed']);
    expect((await stage.run(job.holdfast.lock('it').explain())).waiting).toEqual([]);
  });

  test('serves callers beyond its limit too', async () => {
    const stage = new Stage();
    const lock = stage.process('a').holdfast.lock('it');
    const calls = Array.from({ length: 80 }, () => lock.using(({ token }) => token, OWN));
    expect(new Set(await stage.run(Promise.all(calls))).size).toBe(80);
  });

  test('makes another server wait longer, and costs more requests', async () => {
    const measure = async (ownPlace: boolean) => {
      const stage = new Stage();
      const [busy, other] = await stage.processes('busy', 'other');
      const use = () => busy.holdfast.lock('it').using(() => sleep(busy.clock, 50), { ownPlace });
      const crowd = Promise.all(Array.from({ length: 100 }, use));
      await stage.advance(100);
      const startMs = stage.clock.monotonicMs();
      const asking = other.holdfast.lock('it').using(() => stage.clock.monotonicMs() - startMs);
      const [waitedMs] = await stage.run(Promise.all([asking, crowd]));
      return { seconds: Math.round(waitedMs / 100) / 10, requests: busy.sent.length };
    };
    // The manual quotes these figures.
    expect(await measure(false)).toEqual({ seconds: 0.3, requests: 28 });
    expect(await measure(true)).toEqual({ seconds: 6.1, requests: 1_311 });
  });

  guarantee(
    'gives a process 64 places for a name, whatever the options of its callers',
    { without: ['own-places-unlimited', 'own-places-for-each-option'] },
    async (library) => {
      const stage = new Stage(library);
      const [server] = await stage.processes('server');
      for (let at = 0; at < 200; at += 1) {
        const leaseMs = at % 2 === 0 ? 20_000 : 30_000;
        void server.holdfast.lock('it').acquire({ ...OWN, leaseMs });
      }
      await stage.advance(1);
      return server.count('taken') === 64;
    },
  );

  guarantee(
    'divides the 64 places among the shards of a semaphore',
    { without: 'own-places-for-each-shard' },
    async (library) => {
      const stage = new Stage(library);
      const [job, server] = await stage.processes('job', 'server');
      const open = ({ holdfast }: typeof job) =>
        library.semaphore(holdfast, 'it', { permits: 16, shards: 16 });
      for (let at = 0; at < 16; at += 1) await stage.run(open(job).acquire());
      for (let at = 0; at < 100; at += 1) void open(server).acquire(OWN);
      await stage.advance(1_000);
      const { waiting } = await stage.run(open(job).explain());
      expect(waiting.length).toBeGreaterThan(16);
      return waiting.length <= 64;
    },
  );

  const never = OWN as never;
  const pool = (holdfast: Holdfast, shards = 1) =>
    lib.semaphore(holdfast, 'it', { permits: 2, shards });
  const slots = (holdfast: Holdfast) => lib.slots(holdfast, 'it', { size: 2 });
  test.each<[string, (holdfast: Holdfast) => Promise<unknown>]>([
    ['tryAcquire of a lock', (holdfast) => holdfast.lock('it').tryAcquire(never)],
    ['tryAcquire of locks', (holdfast) => lib.locks(holdfast, ['a', 'b']).tryAcquire(never)],
    ['tryAcquire of a semaphore', (holdfast) => pool(holdfast, 2).tryAcquire(never)],
    ['acquire of slots', (holdfast) => slots(holdfast).acquire(never)],
    ['using of slots', (holdfast) => slots(holdfast).using(() => {}, never)],
    ['keep', (holdfast) => slots(holdfast).keep(() => {}, never)],
    ['campaign', (holdfast) => holdfast.election('it').campaign('a', never)],
    ['lead', (holdfast) => holdfast.election('it').lead('a', () => {}, never)],
    ['a lock, as text', (holdfast) => holdfast.lock('it').acquire({ ownPlace: 'no' as never })],
    ['shards, as a number', (holdfast) => pool(holdfast, 2).acquire({ ownPlace: 1 as never })],
  ])('is refused by %s, before any request', async (_, call) => {
    const stage = new Stage();
    const process = stage.process('a');
    await expect(stage.run(call(process.holdfast))).rejects.toMatchObject({
      code: 'invalid-argument',
      message: expect.stringContaining('ownPlace'),
    });
    expect(process.sent).toEqual([]);
  });
});
