/** What version 0.1.0 stores, and how today's code must go on after `table migrate`. */
import { expect } from 'vitest';
import { DAY_MS, type Feature, MINUTE_MS, outcomeOf, type Reader } from '../feature.ts';
import { sidesOf } from '../features/config.ts';

// biome-ignore lint/suspicious/noExplicitAny: version 0.1.0 has another API than today's types.
export type Old = any;

/** The exports of version 0.1.0, and a way to start one of its processes. */
export interface OldWriter {
  readonly old: Old;
  readonly start: (label: string, options?: object) => Old;
}

export interface OldFeature extends Pick<Feature, 'open'> {
  write(writer: OldWriter): Promise<unknown>;
}

/** Ends with a variation selector, which only format 0 keeps in the key. */
export const HEART = 'I \u2764\ufe0f';
const CUSTOM = { as: 'string', bits: { time: 43, slot: 3, sequence: 9 }, epochMs: 1e12 } as const;
const PARTIES = { parties: 2 };
const NOW = { maxAgeMs: 0 };
const linear = (percent: number) => ({
  rollout: { schedule: { kind: 'linear', percent, everyMs: DAY_MS }, bakeMs: 1_000 },
});

function meet(barrier: Old): Promise<unknown[]> {
  return Promise.all(['a', 'b'].map((id) => barrier.arrive({ id })));
}

export const OLD_FEATURES: Readonly<Record<string, OldFeature>> = {
  names: {
    async write({ old, start }) {
      await old.names(start('other', { namespace: 'other' }), 'a#b').claim('far', { owner: 'e' });
      const holdfast = start('names');
      const users = old.names(holdfast, 'users');
      await users.claim('Zoë', { owner: 'z', meta: { plan: [1.5, null] } });
      await users.claim(HEART, { owner: 'h' });
      await users.claim('leased', { owner: 'l', leaseMs: DAY_MS });
      await users.claim('bound', { owner: 'b', under: await holdfast.session() });
      for (const name of ['kept', 'free']) await users.claim(name, { owner: 'k' });
      await users.release('kept', { owner: 'k', holdMs: DAY_MS });
      await users.release('free', { owner: 'k' });
      return (await users.resolve('leased')).expiresAt;
    },
    async open({ library, holdfast, start }, expiresAt) {
      const users = library.names(holdfast, 'users');
      expect(await users.list()).toMatchObject([
        { name: HEART, owner: 'h' },
        { name: 'leased', expiresAt },
        { name: 'Zoë', owner: 'z', meta: { plan: [1.5, null] } },
      ]);
      const take = (name: string) => outcomeOf(users.claim(name, { owner: 'thief' }));
      for (const name of ['ZOË', HEART, 'kept']) expect(await take(name)).toBe('name-taken');
      for (const name of ['free', 'bound']) expect(await take(name)).toBe('returned');
      const others = library.names(start('other', { namespace: 'other' }).holdfast, 'a#b');
      expect(await others.resolve('far')).toMatchObject({ owner: 'e' });
    },
  },

  'a document with a deletion and a report': {
    async write({ old, start }) {
      const limits = old.config(start('publisher'), 'limits');
      await limits.publish({ n: 1 }, { note: 'first' });
      await limits.delete();
      await limits.publish({ n: 3 });
      await limits.get();
      await limits.acknowledge();
    },
    async open({ library, holdfast }) {
      const limits = library.config(holdfast, 'limits');
      expect(await limits.get()).toMatchObject({ version: 3, value: { n: 3 } });
      await limits.publish({ n: 4 }, { expectedVersion: 3 });
      expect(await limits.history()).toMatchObject([
        { version: 4 },
        { version: 3 },
        { version: 2 },
        { note: 'first', value: { n: 1 } },
      ]);
    },
  },

  'a running and an aborted rollout': {
    async write({ old, start }) {
      const holdfast = start('rollouts');
      const [staged, aborted] = ['staged', 'aborted'].map((name) => old.config(holdfast, name));
      for (const document of [staged, aborted]) {
        await document.publish('old');
        await document.publish('new', linear(50));
      }
      await aborted.rollout.abort();
      return sidesOf(staged);
    },
    async open({ library, holdfast }, sides) {
      expect(await sidesOf(library.config(holdfast, 'aborted'))).toMatch(/^1+$/);
      const staged = library.config(holdfast, 'staged');
      expect(await sidesOf(staged)).toBe(sides);
      await staged.rollout.finish();
      expect(await sidesOf(staged)).toMatch(/^2+$/);
    },
  },

  'a cursor, and compacted and aborted versions': {
    async write({ old, start }) {
      const document = old.config(start('compactor'), 'compacted', { history: { versions: 4 } });
      for (const value of [1, 2, 3, 4]) await document.publish(value);
      const { cursor } = (await document.watch().next()).value;
      await document.publish(5, linear(1));
      await document.rollout.abort();
      await document.publish(6);
      return { cursor, history: await document.history() };
    },
    async open({ library, holdfast }, { cursor, history }: Old) {
      const document = library.config(holdfast, 'compacted');
      const [newest, aborted, ...older] = history;
      const outcome = { rollout: { state: 'aborted' } };
      expect(await document.history()).toEqual([newest, { ...aborted, ...outcome }, ...older]);
      const watch = document.watch({ cursor, mode: 'every' })[Symbol.asyncIterator]();
      expect((await watch.next()).value).toMatchObject({ type: 'changed', version: 5 });
      await document.rollback();
      expect((await document.get(NOW)).value).toBe(4);
    },
  },

  ids: {
    async write({ old, start }) {
      const holdfast = start('ids');
      const layouts = { photos: {}, texts: { as: 'string' }, custom: CUSTOM };
      const issuing = Object.entries(layouts).map(async ([name, options]) => {
        const generator = old.ids(holdfast, name, options);
        await generator.ready();
        const id = generator.next();
        return [name, { id: `${id}`, decoded: generator.decode(id) }];
      });
      return Object.fromEntries(await Promise.all(issuing));
    },
    async open({ library, holdfast }, { photos, texts, custom }: Old) {
      expect(await outcomeOf(library.ids(holdfast, 'custom').ready())).toBe('layout-mismatch');
      const generators = {
        photos: library.ids(holdfast, 'photos'),
        texts: library.ids(holdfast, 'texts', { as: 'string' }),
        custom: library.ids(holdfast, 'custom', CUSTOM),
      };
      for (const generator of Object.values(generators)) await generator.ready();
      expect(generators.photos.decode(BigInt(photos.id))).toEqual(photos.decoded);
      expect(generators.texts.decode(texts.id)).toEqual(texts.decoded);
      expect(generators.custom.decode(custom.id)).toEqual(custom.decoded);
      expect(generators.photos.next() > BigInt(photos.id)).toBe(true);
      expect(generators.custom.next() > custom.id).toBe(true);
    },
  },

  'a sequence': {
    write: ({ old, start }) => old.sequence(start('sequence'), 'tickets').next(),
    async open({ library, holdfast }, last: Old) {
      expect(await library.sequence(holdfast, 'tickets').next()).toBeGreaterThan(last);
    },
  },

  'latches and barriers': {
    async write({ old, start }) {
      const holdfast = start('meetings');
      await old.latch(holdfast, 'parts', { count: 3 }).countDown('one');
      const barrier = old.barrier(holdfast, 'round', PARTIES);
      await meet(barrier);
      void barrier.arrive({ id: 'a' });
      const double = old.doubleBarrier(holdfast, 'test', PARTIES);
      await Promise.all(['a', 'b'].map((id) => double.enter({ id })));
      await Promise.all(['a', 'b'].map((id) => double.leave({ id })));
    },
    async open({ library, holdfast }) {
      const parts = library.latch(holdfast, 'parts', { count: 3 });
      for (const id of ['one', 'two']) await parts.countDown(id);
      expect(await parts.remaining()).toBe(1);
      expect(await meet(library.barrier(holdfast, 'round', PARTIES))).toEqual([1, 1]);
      const double = library.doubleBarrier(holdfast, 'test', PARTIES);
      await Promise.all(['a', 'b'].map((id) => double.enter({ id, timeoutMs: MINUTE_MS })));
    },
  },

  'holds and members of killed processes': {
    async write({ old, start }) {
      const holdfast = start('killed');
      const { token } = await holdfast.lock('busy').acquire();
      void start('waiter').lock('busy').acquire();
      await old.exportHold(await holdfast.lock('exported').acquire());
      const { term } = await holdfast.election('boss').campaign('here');
      const pool = old.semaphore(holdfast, 'pool', { permits: 5 });
      await pool.resize(1);
      await pool.acquire();
      await old.readWriteLock(holdfast, 'catalog').read.acquire();
      await old.slots(holdfast, 'workers', { size: 2 }).acquire();
      await old.group(holdfast, 'servers').join({ id: 'a' });
      await (await old.group(holdfast, 'servers').join({ id: 'b' })).leave();
      return { token, term };
    },
    async open({ library, holdfast }: Reader, { token, term }: Old) {
      expect((await holdfast.lock('busy').acquire()).token).toBeGreaterThan(token);
      expect((await holdfast.election('boss').campaign('there')).term).toBeGreaterThan(term);
      const pool = library.semaphore(holdfast, 'pool', { permits: 5 });
      await pool.acquire();
      expect((await pool.tryAcquire()).acquired).toBe(false);
      await library.readWriteLock(holdfast, 'catalog').write.acquire();
      expect((await library.slots(holdfast, 'workers', { size: 2 }).acquire()).number).toBe(0);
      await library.group(holdfast, 'servers').join({ id: 'a' });
      expect((await library.group(holdfast, 'servers').view()).members).toHaveLength(1);
    },
  },

  'a locked item, and a transaction with a key': {
    async write({ old, start }) {
      const items = old.lockedItems(start('locker'), { tables: { orders: ['id'] } });
      await items
        .item('orders', { id: 'locked' })
        .using((hold: Old) => hold.write({ set: { n: 1 } }));
      const order = (tx: Old) => {
        tx.put('orders', { id: 'first', n: 1 });
        return { order: 7 };
      };
      const shop = old.transactions(start('shop'), { tables: { orders: ['id'] } });
      await shop.transact(order, { idempotencyKey: 'order/7' });
    },
    async open({ library, holdfast }) {
      const shop = library.transactions(holdfast, { tables: { orders: ['id'] } });
      const key = { id: 'first' };
      const replay = await shop.transact((tx) => tx.delete('orders', key), { key: 'order/7' });
      expect(replay).toMatchObject({ isReplay: true, value: { order: 7 } });
      for (const each of [key, { id: 'locked' }]) {
        await shop.transact(async (tx) => {
          const n = Number((await tx.get('orders', each))?.n) + 1;
          tx.update('orders', each, { set: { n } });
        });
        expect(await shop.read([['orders', each]])).toMatchObject([{ n: 2 }]);
      }
    },
  },
};
