/**
 * How today's code must go on with the dump of 0.1.0, after `table migrate`. The tree of commit
 * d804ce8d has the program that wrote the dump, in this folder.
 */
import { expect } from 'vitest';
import { type Feature, MINUTE_MS, outcomeOf, type Reader } from '../feature.ts';
import { sidesOf } from '../features/config.ts';

// biome-ignore lint/suspicious/noExplicitAny: the answers in the dump are untyped JSON.
type Old = any;

/** Ends with a variation selector, which only format 0 keeps in the key. */
export const HEART = 'I \u2764\ufe0f';
const CUSTOM = { as: 'string', bits: { time: 43, slot: 3, sequence: 9 }, epochMs: 1e12 } as const;
const PARTIES = { parties: 2 };
const NOW = { maxAgeMs: 0 };

export const OLD_FEATURES: Readonly<Record<string, Pick<Feature, 'open'>>> = {
  names: {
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
    async open({ library, holdfast }, sides) {
      expect(await sidesOf(library.config(holdfast, 'aborted'))).toMatch(/^1+$/);
      const staged = library.config(holdfast, 'staged');
      expect(await sidesOf(staged)).toBe(sides);
      await staged.rollout.finish();
      expect(await sidesOf(staged)).toMatch(/^2+$/);
    },
  },

  'a cursor, and compacted and aborted versions': {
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
    async open({ library, holdfast }, last: Old) {
      expect(await library.sequence(holdfast, 'tickets').next()).toBeGreaterThan(last);
    },
  },

  'latches and barriers': {
    async open({ library, holdfast }) {
      const parts = library.latch(holdfast, 'parts', { count: 3 });
      for (const id of ['one', 'two']) await parts.countDown(id);
      expect(await parts.remaining()).toBe(1);
      const round = library.barrier(holdfast, 'round', PARTIES);
      expect(await Promise.all(['a', 'b'].map((id) => round.arrive({ id })))).toEqual([1, 1]);
      const double = library.doubleBarrier(holdfast, 'test', PARTIES);
      await Promise.all(['a', 'b'].map((id) => double.enter({ id, timeoutMs: MINUTE_MS })));
    },
  },

  'holds and members of killed processes': {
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
