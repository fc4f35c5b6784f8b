/** The answers are exports, as applications keep them in queues and state machines. */
import { expect } from 'vitest';
import { DAY_MS, feature, MINUTE_MS, outcomeOf } from '../feature.ts';

const LEASE = { leaseMs: DAY_MS };

export const EXPORTS = {
  'an exported lock': feature({
    async write({ library, start }) {
      const hold = await start('exporter').holdfast.lock('exported').acquire();
      return { token: hold.token, exported: await library.exportHold(hold, LEASE) };
    },
    async open({ library, holdfast }, { token, exported }) {
      expect((await holdfast.lock('exported').tryAcquire()).acquired).toBe(false);
      const hold = await library.adopt(holdfast, exported);
      expect(hold.token).toBeGreaterThan(token);
      expect(await hold.release()).toMatchObject({ outcome: 'released' });
      expect((await holdfast.lock('exported').tryAcquire()).acquired).toBe(true);
    },
  }),

  'an export that is used up': feature({
    async write({ library, start }) {
      const hold = await start('sender').holdfast.lock('adopted').acquire();
      const exported = await library.exportHold(hold, LEASE);
      const { token } = await library.adopt(start('adopter').holdfast, exported);
      return { token, exported };
    },
    async open({ library, holdfast }, { token, exported }) {
      const lock = holdfast.lock('adopted');
      expect((await lock.explain()).holders).toMatchObject([{ label: 'adopter', token }]);
      expect(await outcomeOf(library.adopt(holdfast, exported))).toBe('export-stale');
      expect((await lock.acquire({ timeoutMs: MINUTE_MS })).token).toBeGreaterThan(token);
    },
  }),

  'an exported slot, and a permit that a dead process has borrowed': feature({
    async write({ library, start }) {
      const { holdfast } = start('lender');
      const taken = await library.semaphore(holdfast, 'lent', { permits: 1 }).acquire();
      const permit = await library.exportHold(taken, LEASE);
      await library.adopt(start('borrower').holdfast, permit, { repeatable: true });
      const slot = await library.slots(holdfast, 'lent', { size: 1 }).acquire();
      return { permit, slot: await library.exportHold(slot, LEASE) };
    },
    async open({ library, holdfast, isFresh, sleep }, { permit, slot }) {
      const borrow = () => library.adopt(holdfast, permit, { repeatable: true });
      if (isFresh) expect(await outcomeOf(borrow())).toBe('export-busy');
      await sleep(MINUTE_MS);
      await (await borrow()).release();
      const semaphore = library.semaphore(holdfast, 'lent', { permits: 1 });
      expect((await semaphore.tryAcquire()).acquired).toBe(false);
      await library.releaseExport(holdfast, permit);
      expect((await semaphore.tryAcquire()).acquired).toBe(true);
      expect(await library.adopt(holdfast, slot)).toMatchObject({ number: 0 });
    },
  }),

  'an exported permit of a shard': feature({
    async write({ library, start }) {
      const { holdfast } = start('shard-exporter');
      const semaphore = library.semaphore(holdfast, 'lent-shard', { permits: 4, shards: 2 });
      return library.exportHold(await semaphore.acquire({ permits: 2 }), LEASE);
    },
    async open({ library, holdfast }, exported) {
      const semaphore = library.semaphore(holdfast, 'lent-shard', { permits: 4, shards: 2 });
      expect((await semaphore.explain()).free).toBe(2);
      await (await library.adopt(holdfast, exported)).release();
      expect((await semaphore.explain()).free).toBe(4);
    },
  }),
};
