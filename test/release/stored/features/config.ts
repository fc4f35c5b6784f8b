import { expect } from 'vitest';
import { z } from 'zod';
import { chainOf } from '../../../../lib/config/chain.ts';
import type { Config, HistoryEntry } from '../../../../lib/config/index.ts';
import { findUndoneEdits } from '../../../../lib/config/publish/edits.ts';
import { DAY_MS, feature, type Scene } from '../feature.ts';

const HALF = { rollout: { steps: [{ percent: 50, forMs: 7 * DAY_MS }] } };
const UNITS = Array.from({ length: 24 }, (_, index) => `user-${index}`);
const NOW = { maxAgeMs: 0 };

/** Returns the version that each unit gets, as one digit. */
export async function sidesOf(
  document: Pick<Config<unknown>, 'get' | 'valueFor'>,
): Promise<string> {
  await document.get();
  const readings = await Promise.all(UNITS.map(async (unit) => document.valueFor(unit)));
  return readings.map(({ version }) => version).join('');
}

/** Leaves out how rollouts ended, which not every release tells. */
function withoutRollouts(history: readonly HistoryEntry[]): object[] {
  return history.map(({ rollout: _, ...entry }) => entry);
}

/** Publishes `old`, and begins a rollout of `new`. */
async function startRollout({ library, start }: Scene, name: string): Promise<Config<unknown>> {
  const document = library.config(start(`${name}-publisher`).holdfast, name);
  await document.publish('old');
  await document.publish('new', HALF);
  return document;
}

export const CONFIG = {
  'a document with its history and a cursor': feature({
    async write({ library, start }) {
      const limits = library.config(start('publisher').holdfast, 'limits');
      await limits.publish({ uploads: 1, names: ['Zoë', null], share: 0.25 }, { note: 'first' });
      let cursor: string | undefined;
      for await ({ cursor } of limits.watch()) break;
      await limits.publish({ uploads: 2 });
      await limits.delete();
      await limits.rollback({ to: 1 });
      return { cursor, history: withoutRollouts(await limits.history()) };
    },
    async open({ library, holdfast }, { cursor, history }) {
      const limits = library.config(holdfast, 'limits');
      expect(withoutRollouts(await limits.history())).toEqual(history);
      const value = { uploads: 1, names: ['Zoë', null], share: 0.25 };
      expect(await limits.get()).toMatchObject({ version: 4, value });
      await limits.publish({ uploads: 5 }, { expectedVersion: 4 });
      const events: string[] = [];
      for await (const event of limits.watch({ cursor, mode: 'every' })) {
        if (events.push(`${event.type} ${event.version}`) === 4) break;
      }
      expect(events).toEqual(['changed 2', 'deleted 3', 'changed 4', 'changed 5']);
    },
  }),

  'a document that keeps ten versions': feature({
    async write({ library, start, sleep }) {
      const document = library.config(start('trimmer').holdfast, 'trimmed', { versions: 10 });
      for (let value = 1; value <= 20; value += 1) await document.publish(value);
      await sleep(1_000);
      return (await document.history({ limit: 100 })).length;
    },
    async open({ library, holdfast, sleep }, length) {
      const document = library.config(holdfast, 'trimmed');
      expect(await document.history({ limit: 100 })).toHaveLength(length);
      for (let value = 21; value <= 40; value += 1) await document.publish(value);
      await sleep(1_000);
      expect(await document.history({ limit: 100 })).toHaveLength(length);
    },
  }),

  'a running and a paused rollout': feature({
    async write(writer) {
      const paused = await startRollout(writer, 'paused');
      await paused.rollout.pause();
      const running = await startRollout(writer, 'running');
      return { running: await sidesOf(running), paused: await sidesOf(paused) };
    },
    async open({ library, holdfast }, sidesByState) {
      for (const [state, sides] of Object.entries(sidesByState)) {
        const document = library.config(holdfast, state);
        expect(await document.rollout.status()).toMatchObject({
          state,
          percent: 50,
          from: 1,
          to: 2,
        });
        expect(await sidesOf(document)).toBe(sides);
        await document.rollout.finish();
        expect((await document.get(NOW)).value).toBe('new');
        await document.rollback();
        expect((await document.get(NOW)).value).toBe('old');
      }
    },
  }),

  'an aborted and a finished rollout': feature({
    async write(writer) {
      await (await startRollout(writer, 'aborted')).rollout.abort();
      await (await startRollout(writer, 'finished')).rollout.finish();
    },
    async open({ library, holdfast }) {
      const [aborted, finished] = [
        library.config(holdfast, 'aborted'),
        library.config(holdfast, 'finished'),
      ];
      expect(await aborted.rollout.status()).toMatchObject({ state: 'aborted', from: 1, to: 2 });
      expect(await sidesOf(aborted)).toMatch(/^1+$/);
      expect(await sidesOf(finished)).toMatch(/^2+$/);
      for (const document of [aborted, finished]) {
        expect(await document.history()).toMatchObject([{ value: 'new' }, { value: 'old' }]);
      }
      await aborted.update((value) => `${value} again`);
      expect((await aborted.get(NOW)).value).toBe('old again');
    },
  }),

  'a rollout that follows an aborted one': feature({
    async write(writer) {
      const document = await startRollout(writer, 'second-try');
      await document.rollout.abort();
      await document.publish('fixed', HALF);
      return sidesOf(document);
    },
    async open({ library, holdfast, candidate }, sides) {
      const document = library.config(holdfast, 'second-try');
      expect(await sidesOf(document)).toBe(sides);
      const [, aborted] = await document.history();
      // 1.0.0-rc.1 has kept no trace of the abort.
      if (candidate > 1) expect(aborted).toMatchObject({ rollout: { state: 'aborted' } });
      await document.rollback({ supersede: true });
      expect((await document.get(NOW)).value).toBe('old');
    },
  }),

  'a version that has replaced an aborted rollout': feature({
    async write(writer) {
      const document = await startRollout(writer, 'replaced');
      await document.rollout.abort();
      await document.publish('fixed');
    },
    async open({ library, holdfast }) {
      const document = library.config(holdfast, 'replaced');
      expect((await document.get()).value).toBe('fixed');
      await document.rollback();
      expect((await document.get(NOW)).value).toBe('old');
    },
  }),

  'reports of readers, with a rejection': feature({
    async write({ library, start, sleep }) {
      const publisher = library.config(start('reporter').holdfast, 'reported');
      await publisher.publish(1);
      for (const [label, schema] of Object.entries<z.ZodType>({
        lax: z.unknown(),
        strict: z.number(),
      })) {
        const options = { schema, report: true };
        await library.config(start(label).holdfast, 'reported', options).ready();
      }
      await publisher.publish('two');
      await sleep(60_000);
    },
    async open({ library, holdfast, isFresh }) {
      const document = library.config(holdfast, 'reported');
      expect(await document.history()).toMatchObject([{ value: 'two' }, { value: 1 }]);
      const reports = (await document.readers()).map(({ label, state }) => `${label} ${state}`);
      expect(reports.sort()).toEqual(isFresh ? ['lax applied', 'strict rejected'] : []);
      expect((await document.publish(3)).version).toBe(3);
    },
  }),

  'a document that was edited since its last file': feature({
    async write({ library, start }) {
      const switches = library.config(start('editor').holdfast, 'switches');
      await switches.publish({ payouts: true, uploads: 1 });
      await switches.update(() => ({ payouts: false, uploads: 1 }));
    },
    async open({ library, holdfast }) {
      expect(await library.config(holdfast, 'switches').history()).toHaveLength(2);
      const chain = chainOf(library.runtimeOf(holdfast), 'switches');
      await library.config(holdfast, 'switches').update(() => ({ payouts: false, uploads: 3 }));
      // The next edit converts the stored record, and must keep its protection.
      for (const version of [2, 3]) {
        const edited = await chain.findOrThrow(version, await chain.freshHead());
        expect(findUndoneEdits(edited, { payouts: true, uploads: 2 })).toEqual([['payouts']]);
        expect(findUndoneEdits(edited, { payouts: false, uploads: 2 })).toEqual([]);
      }
    },
  }),

  'a document whose edits have removed a key and an element': feature({
    async write({ library, start }) {
      const providers = library.config(start('editor').holdfast, 'providers');
      await providers.publish({ key: 'secret', names: ['a', 'c'] });
      await providers.update(() => ({ names: ['a'] }));
    },
    async open({ library, holdfast }) {
      const chain = chainOf(library.runtimeOf(holdfast), 'providers');
      const edited = await chain.findOrThrow(2, await chain.freshHead());
      expect(await chain.findOrThrow(1, await chain.freshHead())).toBeDefined();
      expect(findUndoneEdits(edited, { key: 'secret', names: ['a'] })).toEqual([['key']]);
      expect(findUndoneEdits(edited, { names: ['a', 'b', 'c'] })).toEqual([['names']]);
      expect(findUndoneEdits(edited, { names: ['a'], more: 1 })).toEqual([]);
    },
  }),
};
