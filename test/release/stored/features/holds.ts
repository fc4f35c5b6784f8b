import { expect } from 'vitest';
import { DAY_MS, feature, MINUTE_MS, outcomeOf } from '../feature.ts';

/** Long enough for the lease of a killed holder, and for its waiters to lapse. */
const PATIENT = { timeoutMs: MINUTE_MS };

export const HOLDS = {
  'a released lock': feature({
    write: ({ start }) =>
      start('released')
        .holdfast.lock('released')
        .using(({ token }) => token),
    async open({ holdfast }, token) {
      const result = await holdfast.lock('released').tryAcquire();
      expect(result.acquired && result.hold.token).toBeGreaterThan(token);
    },
  }),

  'locks with and without a session': feature({
    async write({ start, awaitLastSecond }) {
      const bound = await start('bound').holdfast.lock('bound').acquire();
      await awaitLastSecond();
      const unbound = await start('unbound').holdfast.lock('unbound').acquire();
      return { bound: bound.token, unbound: unbound.token };
    },
    async open({ holdfast, isFresh }, tokens) {
      const opening = Object.entries(tokens).map(async ([name, token]) => {
        const lock = holdfast.lock(name);
        expect((await lock.explain()).holders).toMatchObject([{ label: name, token }]);
        if (isFresh) expect((await lock.tryAcquire()).acquired).toBe(false);
        expect((await lock.acquire(PATIENT)).token).toBeGreaterThan(token);
      });
      await Promise.all(opening);
    },
  }),

  'a lock with more waiters than its queue has places': feature({
    async write({ start, sleep }) {
      const { token } = await start('crowded').holdfast.lock('crowded').acquire();
      for (let number = 0; number < 55; number += 1) {
        void start(`w${number}`).holdfast.lock('crowded').acquire({ timeoutMs: DAY_MS });
        await sleep(200);
      }
      return token;
    },
    async open({ start, holdfast }, token) {
      const lock = holdfast.lock('crowded');
      expect((await lock.explain()).holders).toMatchObject([{ label: 'crowded', token }]);
      const calls = ['a', 'b', 'c'].map((label) =>
        start(label)
          .holdfast.lock('crowded')
          .using((hold) => hold.token, PATIENT),
      );
      const tokens = await Promise.all(calls);
      expect(new Set(tokens).size).toBe(3);
      expect(Math.min(...tokens)).toBeGreaterThan(token);
    },
  }),

  'holds that an operator has ended, or a waiter has evicted': feature({
    async write({ start, sleep, awaitLastSecond }) {
      const [dead, slow, operator] = [start('evicted'), start('ended'), start('operator')];
      await dead.holdfast.lock('ended').acquire();
      await sleep(20_000);
      dead.die();
      await sleep(30_000);
      await operator.holdfast.lock('ended').using(() => {});
      await awaitLastSecond();
      const { token } = await slow.holdfast.lock('ended').acquire();
      slow.die();
      const lock = operator.holdfast.lock('ended');
      void lock.end((await lock.explain()).holders[0]?.id ?? '');
      return token;
    },
    async open({ library, holdfast, isFresh }, token) {
      const labels = (await library.endings(holdfast, 'ended')).map(({ label }) => label);
      expect(labels).toContain('evicted');
      const lock = holdfast.lock('ended');
      if (isFresh) expect((await lock.tryAcquire()).acquired).toBe(false);
      expect((await lock.acquire(PATIENT)).token).toBeGreaterThan(token);
    },
  }),

  'an election with a leader and a candidate': feature({
    async write({ start }) {
      const { term } = await start('leader').holdfast.election('boss').campaign({ port: 80 });
      void start('candidate').holdfast.election('boss').campaign({ port: 81 });
      return term;
    },
    async open({ holdfast, isFresh }, term) {
      const election = holdfast.election('boss');
      expect((await election.explain()).holders).toMatchObject([{ label: 'leader', token: term }]);
      const leader = await election.leader();
      if (isFresh) expect(leader).toMatchObject({ term, value: { port: 80 } });
      else expect(leader).toBeUndefined();
      expect((await election.campaign({ port: 82 }, PATIENT)).term).toBeGreaterThan(term);
    },
  }),

  'a resized semaphore': feature({
    async write({ library, start }) {
      const open = (label: string) =>
        library.semaphore(start(label).holdfast, 'resized', { permits: 5 });
      await open('resizer').resize(3);
      await open('permit').acquire({ permits: 2 });
      void open('permit-waiter').acquire({ permits: 2 });
    },
    async open({ library, start }) {
      const open = (label: string) =>
        library.semaphore(start(label).holdfast, 'resized', { permits: 5 });
      expect(await open('a').explain()).toMatchObject({ free: 1, holders: [{ units: 2 }] });
      await open('b').acquire({ permits: 3, ...PATIENT });
      expect((await open('c').tryAcquire()).acquired).toBe(false);
      await open('d').resize(4);
      expect((await open('e').tryAcquire()).acquired).toBe(true);
    },
  }),

  'a semaphore with shards': feature({
    async write({ library, start }) {
      const layout = { permits: 4, shards: 2 };
      for (const label of ['shard-a', 'shard-b']) {
        await library.semaphore(start(label).holdfast, 'sharded', layout).acquire({ permits: 2 });
      }
      return layout;
    },
    async open({ library, start, holdfast }, layout) {
      const plain = library.semaphore(holdfast, 'sharded', { permits: 4 });
      expect(await outcomeOf(plain.tryAcquire())).toBe('count-mismatch');
      const open = (label: string) => library.semaphore(start(label).holdfast, 'sharded', layout);
      expect((await open('a').explain()).holders).toHaveLength(2);
      for (const label of ['b', 'c']) await open(label).acquire({ permits: 2, ...PATIENT });
      expect((await open('d').tryAcquire()).acquired).toBe(false);
    },
  }),

  'a read-write lock with readers and a waiting writer': feature({
    async write({ library, start }) {
      const open = (label: string) => library.readWriteLock(start(label).holdfast, 'catalog');
      const writing = await open('downgraded').write.acquire();
      await writing.downgrade();
      await open('reading').read.acquire();
      void open('writing').write.acquire();
      return writing.token;
    },
    async open({ library, holdfast, isFresh }, token) {
      const lock = library.readWriteLock(holdfast, 'catalog');
      expect((await lock.write.explain()).holders).toHaveLength(2);
      if (isFresh) expect((await lock.write.tryAcquire()).acquired).toBe(false);
      expect((await lock.write.acquire(PATIENT)).token).toBeGreaterThan(token);
    },
  }),

  claims: feature({
    async write({ library, start }) {
      const jobs = library.claims(start('claims').holdfast, 'jobs', { limit: 3 });
      for (const owner of ['expired', 'extended', 'released']) {
        await jobs.tryAcquire({ owner, leaseMs: 30_000 });
      }
      await jobs.release({ owner: 'released' });
      return jobs.extend({ owner: 'extended', leaseMs: DAY_MS });
    },
    async open({ library, holdfast }, claim) {
      const jobs = library.claims(holdfast, 'jobs', { limit: 2 });
      expect((await jobs.explain()).holders).toEqual([claim]);
      const take = (owner: string) => jobs.tryAcquire({ owner, leaseMs: MINUTE_MS });
      expect(await take('extended')).toMatchObject({ isNew: false });
      expect(await take('expired')).toMatchObject({ isNew: true });
      expect(await take('third')).toMatchObject({ acquired: false });
      expect(await jobs.release({ owner: 'extended', token: claim?.token ?? 0 })).toBe(true);
      expect(await take('third')).toMatchObject({ isNew: true });
    },
  }),
};
