import { describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { config } from '../../../../lib/config/index.ts';
import type { Get } from '../../../../lib/core/table/engine.ts';
import { Holdfast } from '../../../../lib/index.ts';
import { MemoryEngine } from '../../../../lib/testing/emulator/engine.ts';
import { FaultEngine } from '../../../../lib/testing/fault-engine.ts';
import { ItemHistory } from '../../../../lib/testing/item-history.ts';
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../../../lib/testing/virtual-clock.ts';
import { guarantee } from '../../../mutation/control.ts';
import { Configs, type Limits, Listener } from '../../../support/features/configs.ts';
import { LocalHints } from '../../../support/features/local-hints.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

function every(configs: Configs, process: Process, cursor?: string): Listener<Limits> {
  const limits = configs.of(process, { pollMs: 1_000 });
  return new Listener((signal) => limits.watch({ mode: 'every', signal, cursor }));
}

/** A watch of the latest version, and one of every version. */
function both(configs: Configs, process: Process) {
  const limits = configs.of(process, { pollMs: 1_000 });
  return [new Listener((signal) => limits.watch({ signal })), every(configs, process)] as const;
}

/** True for a read of a version, false for one of the head. */
function isOfVersion({ key }: Get): boolean {
  return JSON.stringify(key).includes('version#');
}

guarantee(
  'a watch of every version: versions removed meanwhile are reported',
  { without: 'watch-jumps-over-holes' },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    const writer = configs.of(a);
    await configs.publishes(writer, 1);
    const early = every(configs, b);
    await configs.stage.advance(100);
    early.stop();
    await configs.stage.advance(2_000);
    await configs.publishes(writer, 2, 3, 4, 5, 6);
    // The state in the middle of a compaction by another process.
    await configs.removeRows('version#0000000000000002');
    const late = every(configs, b, early.cursor);
    await configs.stage.advance(10_000);
    const versions = late.events.map(({ version }) => version);
    if (versions.at(-1) !== 6) throw new Error(`the watch did not catch up: ${late.words}`);
    return isGapless(1, late);
  },
);

guarantee(
  'a watch: the cursor of another document is not accepted',
  { without: 'cursor-of-any-document' },
  async (library) => {
    const configs = new Configs(library);
    const [a] = await configs.stage.processes('a');
    await configs.publishes(configs.of(a), 1);
    const listener = every(configs, a);
    await configs.stage.advance(100);
    const other = library.config(a.holdfast, 'other');
    try {
      other.watch({ cursor: listener.cursor });
      return false;
    } catch (error) {
      return (error as { readonly code?: string }).code === 'invalid-argument';
    }
  },
);

/** True if no version was skipped without a reset. */
function isGapless(after: number, { events }: Listener<Limits>): boolean {
  let last = after;
  for (const { type, version } of events) {
    if (type !== 'reset' && version !== last + 1) return false;
    last = version;
  }
  return true;
}

describe('a watch', () => {
  test('reports every version once and in order, from the beginning or a cursor', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1, 2);
    const first = every(configs, b);
    await configs.stage.advance(500);
    await configs.publishes(configs.of(a), 3, 4, 5);
    await configs.stage.advance(3_000);
    expect(first.words).toEqual(['snapshot 2', 'changed 3', 'changed 4', 'changed 5']);
    first.stop();
    await configs.stage.run(configs.of(a).delete());
    await configs.publishes(configs.of(a), 7);
    await configs.stage.advance(60_000);
    const cursor = first.events[2]?.cursor;
    const again = every(configs, b, cursor);
    await configs.stage.advance(3_000);
    expect(again.words).toEqual(['changed 5', 'deleted 6', 'changed 7']);
    expect(again.events[2]).toMatchObject({ value: { uploads: 7 }, previousVersion: 6 });
    expect(first.isOver).toBe(true);
  });

  test('reports only the latest version, and none twice', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    const limits = configs.of(b, { pollMs: 1_000 });
    const listener = new Listener((signal) => limits.watch({ signal }));
    await configs.stage.advance(100);
    await configs.publishes(configs.of(a), 2, 3, 4);
    await configs.stage.advance(5_000);
    await configs.stage.run(configs.of(a).delete());
    await configs.stage.advance(5_000);
    expect(listener.words).toEqual(['snapshot 1', 'changed 4', 'deleted 5']);
    listener.stop();
    await configs.stage.advance(100);
    const same = new Listener((signal) => limits.watch({ signal, cursor: listener.cursor }));
    await configs.stage.advance(5_000);
    expect(same.words).toEqual([]);
    await configs.publishes(configs.of(a), 6);
    await configs.stage.advance(5_000);
    expect(same.words).toEqual(['changed 6']);
  });

  test('can start before the document exists', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    const [latest, all] = both(configs, b);
    await configs.stage.advance(2_000);
    await configs.publishes(configs.of(a), 1);
    await configs.stage.advance(3_000);
    expect(latest.words).toEqual(['snapshot 0', 'changed 1']);
    expect(all.words).toEqual(['snapshot 0', 'changed 1']);
  });

  test.each([
    { cursor: 9, expected: ['reset 30'], reason: 'compacted' },
    { cursor: 19, expected: ['reset 30'], reason: 'compacted' },
    { cursor: 28, expected: ['changed 29', 'changed 30'] },
    { cursor: 30, expected: [] },
  ])('at version $cursor of 30, compacted through 20, continues with $expected', async (row) => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    const writer = configs.of(a, { versions: 10 });
    const many = Array.from({ length: 30 }, (_, index) => index + 1);
    await configs.publishes(writer, ...many.slice(0, row.cursor));
    const reader = every(configs, b);
    await configs.stage.advance(100);
    reader.stop();
    await configs.publishes(writer, ...many.slice(row.cursor));
    await configs.stage.advance(1_000);
    const late = every(configs, b, reader.cursor);
    await configs.stage.advance(3_000);
    expect(late.words).toEqual(row.expected);
    if (row.reason !== undefined) expect(late.events[0]).toMatchObject({ reason: row.reason });
  });

  test('starts with a newer version if the one in the head was removed meanwhile', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    const writer = configs.of(a, { versions: 10 });
    const many = Array.from({ length: 30 }, (_, index) => index + 1);
    await configs.publishes(writer, ...many.slice(0, 10));
    b.network.onNextRead({ kind: 'delay', byMs: 900 }, isOfVersion);
    const listener = every(configs, b);
    await configs.publishes(writer, ...many.slice(10));
    await configs.stage.advance(10_000);
    expect(listener.words).toEqual(['snapshot 30']);
  });

  test('keeps the last valid value, and reports the issues of an invalid one', async () => {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    const schema = z.object({ uploads: z.number().max(100) });
    const limits = config(b.holdfast, 'it', { schema, pollMs: 1_000 });
    await configs.publishes(configs.of(a), 1);
    const latest = new Listener((signal) => limits.watch({ signal }));
    const all = new Listener((signal) => limits.watch({ signal, mode: 'every' }));
    await configs.stage.advance(100);
    await configs.publishes(configs.of(a), 101);
    await configs.stage.advance(3_000);
    expect(limits.current).toEqual({ uploads: 1 });
    await configs.publishes(configs.of(a), 3);
    await configs.stage.advance(3_000);
    const words = ['snapshot 1', 'rejected 2', 'changed 3'];
    expect([latest.words, all.words]).toEqual([words, words]);
    expect(latest.events[1]).toMatchObject({ issues: [{ path: ['uploads'] }] });
  });

  test('survives an outage, and a denial of access', async () => {
    allowWarning('HOLDFAST_KEEPS_FAILING');
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    const [latest, all] = both(configs, b);
    await configs.stage.advance(100);
    b.failing = { reason: 'unavailable', retryable: true, message: 'away' };
    await configs.stage.advance(300_000);
    await configs.publishes(configs.of(a), 2);
    b.failing = undefined;
    await configs.stage.advance(80_000);
    expect([latest.words, all.words]).toEqual([
      ['snapshot 1', 'changed 2'],
      ['snapshot 1', 'changed 2'],
    ]);
    b.failing = { reason: 'access-denied', retryable: false, message: 'no' };
    await configs.stage.advance(80_000);
    await configs.publishes(configs.of(a), 3);
    b.failing = undefined;
    await configs.stage.advance(80_000);
    expect([latest.words.at(-1), all.words.at(-1)]).toEqual(['changed 3', 'changed 3']);
  });

  test('can start during an outage', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    await configs.stage.run(configs.of(b).get());
    await configs.publishes(configs.of(a), 2);
    b.failing = { reason: 'unavailable', retryable: true, message: 'away' };
    const [latest, all] = both(configs, b);
    await configs.stage.advance(60_000);
    b.failing = undefined;
    await configs.stage.advance(80_000);
    expect([latest.words, all.words]).toEqual([['snapshot 2'], ['snapshot 2']]);
  });

  test('continues if another listener of the document throws', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    const limits = configs.of(b, { pollMs: 1_000 });
    const mistake = new Error('a mistake of the caller');
    limits.listen(() => {
      throw mistake;
    });
    const listener = new Listener((signal) => limits.watch({ signal }));
    await configs.stage.advance(100);
    b.failing = { reason: 'unavailable', retryable: true, message: 'away' };
    await configs.stage.advance(5_000);
    b.failing = undefined;
    await configs.publishes(configs.of(a), 2);
    await configs.stage.advance(20_000);
    expect(listener.words).toEqual(['snapshot 1', 'changed 2']);
    expect(warn).toHaveBeenCalledWith(mistake);
    warn.mockRestore();
  });

  test('survives an outage that begins between reading the head and the version', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    const [latest, all] = both(configs, b);
    await configs.stage.advance(100);
    // Each read is tried for five seconds.
    for (let lost = 0; lost < 30; lost += 1) {
      b.network.onNextQuery({ kind: 'reject', reason: 'unavailable' });
      b.network.onNextRead({ kind: 'reject', reason: 'unavailable' }, isOfVersion);
    }
    await configs.publishes(configs.of(a), 2);
    await configs.stage.advance(60_000);
    const words = ['snapshot 1', 'changed 2'];
    expect([latest.words, all.words]).toEqual([words, words]);
  });

  test('reports missing versions, even if the newest one is invalid', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    const writer = configs.of(a, { versions: 10 });
    await configs.publishes(writer, 1);
    const early = every(configs, b);
    await configs.stage.advance(100);
    early.stop();
    await configs.publishes(writer, ...Array.from({ length: 29 }, (_, index) => 100 + index));
    await configs.stage.advance(1_000);
    const schema = z.object({ uploads: z.number().max(100) });
    const strict = config(b.holdfast, 'it', { schema });
    const late = new Listener((signal) => {
      return strict.watch({ mode: 'every', signal, cursor: early.cursor });
    });
    await configs.stage.advance(3_000);
    expect(late.events).toMatchObject([{ type: 'rejected', version: 30, reason: 'compacted' }]);
  });

  test('reports a change within 100 ms of a hint, in each of fifty instances', async () => {
    const clock = new VirtualClock();
    const history = new ItemHistory(clock);
    const engine = new FaultEngine(new MemoryEngine({ clock }), { clock, history });
    const hints = new LocalHints();
    const open = (seed: number) =>
      new Holdfast({ engine, clock, random: new SeededRandom(seed), hints });
    const writer = config<number>(open(0), 'it');
    await clock.run(writer.publish(1));
    const listeners = Array.from({ length: 50 }, (_, index) => {
      const limits = config<number>(open(1 + index), 'it');
      return new Listener<number>((signal) => limits.watch({ signal }));
    });
    await clock.advance(1_000);
    await clock.run(writer.publish(2));
    await clock.advance(100);
    for (const { words } of listeners) expect(words).toEqual(['snapshot 1', 'changed 2']);
  });

  test('is reset if the document was recreated', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1, 2, 3);
    const listener = every(configs, b);
    await configs.stage.advance(100);
    await configs.removeRows('');
    const another = configs.stage.process('c');
    await configs.publishes(configs.of(another), 9);
    await configs.stage.advance(20_000);
    expect(listener.words).toEqual(['snapshot 3', 'reset 1']);
    expect(listener.events[1]).toMatchObject({ reason: 'restored', value: { uploads: 9 } });
  });
});

guarantee(
  '`current` is never older than the event of a watch of every version',
  { without: 'current-behind-its-watch' },
  async (library) => {
    const configs = new Configs(library);
    const { stage } = configs;
    const writer = configs.of(stage.process('writer'));
    await configs.publishes(writer, 1);
    const limits = configs.of(stage.process('audit'));
    const events = limits.watch({ mode: 'every' });
    const lags: number[] = [];
    for (const values of [[], [2], [3, 4], []]) {
      await configs.publishes(writer, ...values);
      const { value: event } = await stage.run(events.next());
      lags.push((event?.version ?? Infinity) - limits.current.uploads);
    }
    return lags.every((lag) => lag <= 0);
  },
);
