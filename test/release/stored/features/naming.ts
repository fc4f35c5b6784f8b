import { expect } from 'vitest';
import { DAY_MS, feature, MINUTE_MS, outcomeOf } from '../feature.ts';

const LAYOUTS = [{ as: 'number' }, { as: 'bigint' }, { as: 'string' }] as const;
const CUSTOM = { as: 'string', bits: { time: 43, slot: 3, sequence: 9 }, epochMs: 1e12 } as const;

export const NAMING = {
  names: feature({
    async write({ library, start }) {
      const users = library.names(start('names').holdfast, 'users');
      await users.claim('Zoë', { owner: 'z', meta: { plan: [1.5, null] } });
      await users.claim('leased', { owner: 'l', leaseMs: DAY_MS });
      for (const name of ['kept', 'free']) await users.claim(name, { owner: 'k' });
      await users.release('kept', { owner: 'k', holdMs: DAY_MS });
      await users.release('free', { owner: 'k' });
      const other = start('other-names', { namespace: 'other' });
      await library.names(other.holdfast, 'users').claim('zoë', { owner: 'elsewhere' });
      return users.list();
    },
    async open({ library, holdfast, start }, entries) {
      const users = library.names(holdfast, 'users');
      expect(await users.list()).toEqual(entries);
      const take = (name: string) => outcomeOf(users.claim(name, { owner: 'thief' }));
      for (const name of ['ZOË', 'leased', 'kept']) expect(await take(name)).toBe('name-taken');
      expect(await users.release('zoë', { owner: 'z' })).toBe(true);
      for (const name of ['ZOË', 'free']) expect(await take(name)).toBe('returned');
      const others = library.names(start('other', { namespace: 'other' }).holdfast, 'users');
      expect(await others.resolve('ZOË')).toMatchObject({ owner: 'elsewhere' });
    },
  }),

  'a name under a hold': feature({
    async write({ library, start }) {
      const { holdfast } = start('named');
      const under = await holdfast.lock('named').acquire();
      await library.names(holdfast, 'hosts').claim('db', { owner: 'old', under });
    },
    async open({ library, holdfast, isFresh, sleep }) {
      const take = () => outcomeOf(library.names(holdfast, 'hosts').claim('db', { owner: 'new' }));
      expect((await holdfast.lock('named').explain()).holders).toHaveLength(1);
      if (isFresh) expect(await take()).toBe('name-taken');
      await sleep(MINUTE_MS);
      expect(await take()).toBe('returned');
    },
  }),

  'a sequence': feature({
    async write({ library, start }) {
      const tickets = library.sequence(start('sequence').holdfast, 'tickets');
      for (let count = 0; count < 20; count += 1) await tickets.next();
      return tickets.next();
    },
    async open({ library, holdfast }, last) {
      expect(await library.sequence(holdfast, 'tickets').next()).toBeGreaterThan(last);
    },
  }),

  slots: feature({
    async write({ library, start }) {
      const open = (label: string) => library.slots(start(label).holdfast, 'workers', { size: 2 });
      const { number, token } = await open('slot').acquire();
      await (await open('former-slot').acquire()).release();
      return { number, token };
    },
    async open({ library, start, isFresh, sleep }, { number, token }) {
      const open = (label: string) => library.slots(start(label).holdfast, 'workers', { size: 2 });
      if (isFresh) expect(await open('a').holders()).toMatchObject([{ label: 'slot', number }]);
      const first = await open('b').acquire();
      if (isFresh) expect(first.number).toBe(1 - number);
      await sleep(MINUTE_MS);
      const second = await open('c').acquire();
      expect(first.number + second.number).toBe(1);
      expect(Math.min(first.token, second.token)).toBeGreaterThan(token);
    },
  }),

  'a slot that keep has taken again': feature({
    async write({ library, start, sleep, isolate }) {
      const server = start('keeper');
      const tokens: number[] = [];
      void library.slots(server.holdfast, 'kept', { size: 1 }).keep((slot) => {
        tokens.push(slot.token);
        return slot.whenEnded();
      });
      await sleep(1_000);
      await isolate(server, 20_000);
      await sleep(30_000);
      return tokens;
    },
    async open({ library, holdfast, isFresh, sleep }, [, token = NaN]) {
      const slots = library.slots(holdfast, 'kept', { size: 1 });
      if (isFresh) expect(await slots.holders()).toMatchObject([{ label: 'keeper', token }]);
      await sleep(MINUTE_MS);
      expect((await slots.acquire()).token).toBeGreaterThan(token);
    },
  }),

  ids: feature({
    async write({ library, start }) {
      const { holdfast } = start('ids');
      const issuing = LAYOUTS.map(async (options) => {
        const generator = library.ids(holdfast, options.as, { ...options, slotBits: 2 });
        await generator.ready();
        const id = generator.next();
        return { id: `${id}`, decoded: generator.decode(id) };
      });
      return Promise.all(issuing);
    },
    async open({ library, holdfast }, issued) {
      for (const [index, options] of LAYOUTS.entries()) {
        const { id = '', decoded } = issued[index] ?? {};
        const old = { number: Number, bigint: BigInt, string: String }[options.as](id);
        const wider = library.ids(holdfast, options.as, { ...options, slotBits: 3 });
        expect(await outcomeOf(wider.ready())).toBe('layout-mismatch');
        const generator = library.ids(holdfast, options.as, { ...options, slotBits: 2 });
        await generator.ready();
        expect(generator.decode(old)).toEqual(decoded);
        expect(generator.next() > old).toBe(true);
      }
    },
  }),

  'ids with their own layout': feature({
    async write({ library, start }) {
      const generator = library.ids(start('custom-ids').holdfast, 'custom', CUSTOM);
      await generator.ready();
      const id = generator.next();
      return { id, decoded: generator.decode(id) };
    },
    async open({ library, holdfast }, { id, decoded }) {
      expect(await outcomeOf(library.ids(holdfast, 'custom').ready())).toBe('layout-mismatch');
      const generator = library.ids(holdfast, 'custom', CUSTOM);
      await generator.ready();
      expect(generator.decode(id)).toEqual(decoded);
      expect(generator.next() > id).toBe(true);
    },
  }),
};
