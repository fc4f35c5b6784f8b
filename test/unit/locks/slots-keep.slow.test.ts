import { describe, expect, test } from 'vitest';
import type { AcquireOptions } from '../../../lib/index.ts';
import type { Slot } from '../../../lib/naming/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';

const lib = await loadLibrary();

/** Servers that keep a number until they are stopped. */
class Fleet extends Stage {
  readonly #lib: Library;
  readonly #size: number;

  constructor(library: Library, size: number) {
    super(library);
    this.#lib = library;
    this.#size = size;
  }

  /** Starts a server, and gives it a second to get its number. */
  async start(label: string, options?: AcquireOptions) {
    const process = this.process(label);
    const slots = this.#lib.slots(process.holdfast, 'it', { size: this.#size });
    const held: Slot[] = [];
    const serve = async (slot: Slot) => {
      held.push(slot);
      await slot.whenEnded();
      return 'stopped';
    };
    const ended = slots.keep(serve, options).catch((error: unknown) => error);
    await this.advance(1_000);
    const numbers = () => held.map(({ number }) => number);
    return { process, network: process.network, slots, held, numbers, ended };
  }
}

/** Starts a server with the number 1, while 0 is free. */
async function startSecond(fleet: Fleet) {
  const first = await fleet.start('first');
  const second = await fleet.start('second');
  await fleet.run(first.process.holdfast.close());
  return second;
}

describe('slots.keep', () => {
  test('returns the result of its function, and releases the slot', async () => {
    const stage = new Stage();
    const process = stage.process('a');
    const slots = lib.slots(process.holdfast, 'it', { size: 2 });
    expect(await stage.run(slots.keep(({ number }) => `img-${number}`))).toBe('img-0');
    expect(process.sent).toEqual(['query', 'taken', 'released']);
  });

  test('throws the error of its function, and releases the slot', async () => {
    const stage = new Stage();
    const slots = lib.slots(stage.process('a').holdfast, 'it', { size: 2 });
    const failing = slots.keep(() => Promise.reject(new Error('no disk')));
    await expect(stage.run(failing)).rejects.toThrow('no disk');
    expect(await stage.run(slots.holders())).toEqual([]);
  });

  test.each([
    ['both-ways', 20_000],
    ['both-ways', 300_000],
    ['answers-only', 20_000],
    ['answers-only', 300_000],
  ] as const)('has its number back within 3 s of an outage, %s, of %i ms', async (way, forMs) => {
    const fleet = new Fleet(lib, 4);
    const server = await startSecond(fleet);
    server.network.isolate(way);
    await fleet.advance(forMs);
    expect(server.held[0]?.signal.aborted).toBe(true);
    server.network.heal();
    await fleet.advance(3_000);
    expect(server.numbers()).toEqual([1, 1]);
    expect(server.held[1]?.token).toBeGreaterThan(server.held[0]?.token ?? Infinity);
  });

  guarantee(
    'has its number back after a pause, although a smaller one is free',
    { without: 'lost-number-forgotten' },
    async (library) => {
      const fleet = new Fleet(library, 4);
      const server = await startSecond(fleet);
      server.process.clock.pause();
      await fleet.advance(60_000);
      server.process.clock.resume();
      await fleet.advance(3_000);
      return `${server.numbers()}` === '1,1';
    },
  );

  guarantee(
    'waits for the removal of its lost entry',
    { without: 'own-entry-taken-for-a-rival' },
    async (library) => {
      const fleet = new Fleet(library, 4);
      const server = await startSecond(fleet);
      await fleet.advance(20_000);
      // Heartbeats still arrive, and keep the entry alive.
      server.network.isolate('answers-only');
      server.process.isCutOff = (name) => name === 'released';
      await fleet.until(() => server.held[0]?.signal.aborted === true);
      server.network.heal();
      await fleet.advance(1_500);
      server.process.isCutOff = () => false;
      await fleet.advance(10_000);
      return `${server.numbers()}` === '1,1';
    },
  );

  guarantee(
    'takes another number if its own was taken meanwhile',
    { without: ['rival-taken-for-own-entry', 'old-number-on-another-slot'] },
    async (library) => {
      const fleet = new Fleet(library, 2);
      const old = await fleet.start('old');
      old.network.isolate();
      await fleet.advance(30_000);
      expect((await fleet.start('new')).numbers()).toEqual([0]);
      old.network.heal();
      await fleet.advance(10_000);
      return `${old.numbers()}` === '0,1';
    },
  );

  guarantee(
    'has its number back after its writes have arrived late',
    { without: 'late-attempt-taken-for-a-rival' },
    async (library) => {
      for (const forMs of [40_000, 50_000, 60_000, 70_000, 80_000]) {
        const fleet = new Fleet(library, 4);
        const server = await startSecond(fleet);
        const delay = { kind: 'delay', byMs: 15_000 } as const;
        const late = server.network.onEvery(delay, ({ operation }) => operation === 'write');
        await fleet.advance(forMs);
        late.end();
        await fleet.advance(60_000);
        expect(server.held[0]?.signal.aborted).toBe(true);
        expect(server.held.at(-1)?.signal.aborted).toBe(false);
        if (server.numbers().some((number) => number !== 1)) return false;
      }
      return true;
    },
  );

  guarantee(
    'does not wait for a rival that has the same label',
    { without: 'own-attempts-known-by-label' },
    async (library) => {
      const fleet = new Fleet(library, 2);
      const old = await fleet.start('green');
      old.process.clock.pause();
      await fleet.advance(30_000);
      await fleet.start('green');
      old.process.clock.resume();
      await fleet.advance(1_000);
      return `${old.numbers()}` === '0,1';
    },
  );

  guarantee(
    'has a new id of the same length after each loss',
    { without: 'slot-id-grows' },
    async (library) => {
      const fleet = new Fleet(library, 1);
      const server = await fleet.start('server');
      const ids: string[] = [];
      for (let loss = 0; loss < 3; loss += 1) {
        server.network.isolate();
        await fleet.advance(20_000);
        server.network.heal();
        await fleet.advance(3_000);
        ids.push(...(await fleet.run(server.slots.holders())).map(({ id }) => id));
      }
      expect(new Set(ids).size).toBe(3);
      return ids.every((id) => id.length === ids[0]?.length);
    },
  );

  guarantee('waits until a holder has died', { without: 'spare-gives-up' }, async (library) => {
    const fleet = new Fleet(library, 1);
    const [holder, spare] = [await fleet.start('holder'), await fleet.start('spare')];
    await fleet.advance(60_000);
    expect(spare.numbers()).toEqual([]);
    holder.process.die();
    await fleet.advance(25_000);
    return `${spare.numbers()}` === '0';
  });

  test('runs its function again only after that has ended', async () => {
    const stage = new Stage();
    const process = stage.process('a');
    const finishers: (() => void)[] = [];
    const slots = lib.slots(process.holdfast, 'it', { size: 2 });
    const keeping = slots.keep(() => new Promise<void>((finish) => finishers.push(finish)));
    await stage.advance(1_000);
    process.network.isolate();
    await stage.advance(20_000);
    process.network.heal();
    await stage.advance(20_000);
    expect(finishers).toHaveLength(1);
    finishers[0]?.();
    await stage.until(() => finishers.length === 2);
    finishers[1]?.();
    await stage.run(keeping);
  });

  test('counts timeoutMs anew after a loss, and names an outage as the cause', async () => {
    const fleet = new Fleet(lib, 1);
    const server = await fleet.start('a', { timeoutMs: 20_000 });
    await fleet.advance(60_000);
    server.network.isolate();
    expect(await fleet.run(server.ended)).toMatchObject({
      code: 'store-unavailable',
      cause: { code: 'store-unavailable' },
    });
  });

  test('gets a free slot with a timeoutMs of 0, and does not wait for a held one', async () => {
    const fleet = new Fleet(lib, 1);
    expect((await fleet.start('a', { timeoutMs: 0 })).numbers()).toEqual([0]);
    const spare = await fleet.start('b', { timeoutMs: 0 });
    expect(await spare.ended).toMatchObject({ code: 'acquire-timeout' });
  });

  test.each(['signal', 'close'])('ends without an error at a %s', async (how) => {
    const fleet = new Fleet(lib, 1);
    const stop = new AbortController();
    const holder = await fleet.start('holder', { signal: stop.signal });
    const spare = await fleet.start('spare', { signal: stop.signal });
    if (how === 'signal') stop.abort();
    else for (const { process } of [spare, holder]) await fleet.run(process.holdfast.close());
    expect(await fleet.run(Promise.all([holder.ended, spare.ended]))).toEqual([
      'stopped',
      undefined,
    ]);
    const observer = lib.slots(fleet.process('observer').holdfast, 'it', { size: 1 });
    expect(await fleet.run(observer.holders())).toEqual([]);
  });

  test.each([
    [undefined, {}],
    [() => {}, { leaseMs: 1 }],
    [() => {}, { timeout: 1 }],
    [() => {}, null],
  ])('refuses the arguments %s and %j before it sends anything', async (body, options) => {
    const stage = new Stage();
    const process = stage.process('a');
    const slots = lib.slots(process.holdfast, 'it', { size: 2 });
    const keeping = stage.run(slots.keep(body as never, options as never));
    await expect(keeping).rejects.toMatchObject({ code: 'invalid-argument' });
    expect(process.sent).toEqual([]);
  });
});
