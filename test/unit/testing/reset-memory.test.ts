import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import { Holdfast } from '../../../lib/index.ts';
import { intercept, MemoryEngine, resetMemory } from '../../../lib/testing/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

/** Loads a module of the code under test, and returns a test whose result shows what it found. */
type Suite = (
  lib: Library,
  holdfast: Holdfast,
  wait: (durationMs: number) => Promise<void>,
) => () => Promise<unknown>;

const TABLES = { stock: ['sku'] } as const;
const AT_ONCE = { timeoutMs: 0 };
const HOURLY = { limit: 1, perMs: 3_600_000 };

const SUITES = {
  'a rate limit that has denied a call': (lib, holdfast) => {
    const logins = lib.rateLimit(holdfast, 'it', HOURLY);
    return async () => [
      (await logins.tryTake('ada')).allowed,
      (await logins.tryTake('ada')).allowed,
    ];
  },
  'a quota that is used up': (lib, holdfast) => {
    const calls = lib.quota(holdfast, 'it', HOURLY);
    return () => calls.use(1, () => 'ran', { timeoutMs: 5_000 });
  },
  'a result of once': (lib, holdfast) => async () => {
    let runs = 0;
    await lib.once(holdfast, 'it', () => ++runs);
    await lib.once(holdfast, 'it', () => ++runs);
    return runs;
  },
  'a block of a sequence': (lib, holdfast) => {
    const tickets = lib.sequence(holdfast, 'it');
    return () => tickets.take(2);
  },
  'a document': (lib, holdfast) => {
    const flags = lib.config(holdfast, 'it', { fallback: { isOpen: false } });
    return async () => {
      const reading = flags.get();
      const before = [flags.current, await reading, await flags.valueFor('ada')];
      await flags.publish({ isOpen: true });
      const { value, version } = await flags.get();
      return [before.map((each) => ('value' in each ? each.value : each)), value, version];
    };
  },
  'a name': (lib, holdfast) => async () => {
    const users = lib.names(holdfast, 'it');
    const before = await users.resolve('ada');
    await users.claim('ada', { owner: 'a' });
    return before?.owner ?? 'free';
  },
  'items and the key of a transaction': (lib, holdfast) => {
    const shop = lib.transactions(holdfast, { tables: TABLES });
    return async () => {
      const before = await shop.read([['stock', { sku: 'a' }]]);
      await shop.transact((tx) => tx.put('stock', { sku: 'a' }), { key: 'it' });
      return [before, await shop.read([['stock', { sku: 'a' }]])];
    };
  },
  'a forgotten lock, and its session': (_, holdfast, wait) => async () => {
    const hold = await holdfast.lock('it').acquire(AT_ONCE);
    await wait(32_000);
    return [hold.signal.aborted, await holdfast.lock('it').isHeld()];
  },
  'a leader and a slot': (lib, holdfast) => async () => {
    const before = await holdfast.election('it').leader();
    await holdfast.election('it').campaign('a', AT_ONCE);
    return [before, (await lib.slots(holdfast, 'it', { size: 1 }).acquire()).number];
  },
  'a resized semaphore': (lib, holdfast) => {
    const pool = lib.semaphore(holdfast, 'it', { permits: 1 });
    const isFree = async () => (await pool.tryAcquire()).acquired;
    return async () => {
      const before = [await isFree(), await isFree()];
      await pool.resize(3);
      return [before, await isFree()];
    };
  },
  'the layout of a semaphore with shards': (lib, holdfast) => async () => {
    await lib.semaphore(holdfast, 'it', { permits: 4, shards: 2 }).using(() => {});
    const unsharded = lib.semaphore(holdfast, 'it', { permits: 1 });
    return unsharded.using(() => 'ran', AT_ONCE).catch(({ code }) => code);
  },
  'a latch': (lib, holdfast) => {
    const ready = lib.latch(holdfast, 'it', { count: 2 });
    return async () => [await ready.remaining(), await ready.countDown('a')];
  },
  'the view of a group': (lib, holdfast) => {
    const workers = lib.group(holdfast, 'it');
    const count = async () => (await workers.view()).members.length;
    return async () => {
      const before = await count();
      const member = await workers.join();
      const during = await count();
      await member.leave();
      return [before, during];
    };
  },
} satisfies Record<string, Suite>;

/** Returns the results of three runs of the same test on one instance. */
async function repeat(lib: Library, suite: Suite, reset = lib.resetMemory): Promise<string[]> {
  const clock = new lib.VirtualClock();
  const engine = new lib.MemoryEngine({ clock, tables: { memory: ['pk', 'sk'], ...TABLES } });
  const random = new lib.SeededRandom(1);
  const holdfast = new lib.Holdfast({ engine, clock, random, mode: 'service' });
  const run = suite(lib, holdfast, (durationMs) => sleep(clock, durationMs));
  const results: string[] = [];
  for (let round = 0; round < 3; round += 1) {
    reset(holdfast);
    results.push(await clock.run(run()).then(JSON.stringify, (error) => `threw ${error}`));
  }
  return results;
}

describe('resetMemory', () => {
  test.each(Object.entries<Suite>(SUITES))('leaves nothing of %s', async (_, suite) => {
    const warnings = captureWarnings();
    const lib = await loadLibrary();
    const [fresh] = await repeat(lib, suite, () => {});
    expect(fresh).not.toMatch(/^threw/);
    expect(await repeat(lib, suite)).toEqual([fresh, fresh, fresh]);
    expect(warnings).toEqual([]);
  });

  test('refuses an instance on another engine, and leaves its table alone', async () => {
    const memory = new MemoryEngine();
    const holdfast = new Holdfast({ engine: intercept(memory, (_, next) => next()) });
    await using hold = await holdfast.lock('it').acquire();
    expect(() => resetMemory(holdfast)).toThrow(/engine.*a MemoryEngine/);
    expect(hold.signal.aborted).toBe(false);
    expect(memory.tables.itemsOf('memory')).toHaveLength(1);
  });
});

for (const [title, without] of [
  ['a rate limit that has denied a call', 'reset-keeps-the-caches'],
  ['a forgotten lock, and its session', 'reset-keeps-the-holds'],
  ['a quota that is used up', 'reset-keeps-used-units'],
] as const) {
  guarantee(`after resetMemory, no test meets ${title}`, { without }, async (lib) => {
    return new Set(await repeat(lib, SUITES[title])).size === 1;
  });
}
