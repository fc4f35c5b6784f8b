import { expect, test } from 'vitest';
import { RetryLoop } from '../../../../../lib/core/request/retry-loop.ts';
import { stringOf } from '../../../../../lib/core/table/attribute.ts';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import { THROTTLED } from '../../../../../lib/testing/emulator/capacity.ts';
import { SeededRandom, VirtualClock } from '../../../../../lib/testing/index.ts';
import { describeProgress } from '../../../../../tools/admin/format/text.ts';
import { inspect } from '../../../../../tools/admin/inspect.ts';
import { type PageSource, scanPages } from '../../../../../tools/admin/scan/scan-pages.ts';
import { startLargeTable } from '../../../../support/tables/large-table.ts';

const PAGES = 200;
const PAGE_MS = 100;
const PAGE_UNITS = 256;

/** A table that saves up a second of unused units, and throttles everybody while it is in debt. */
class LimitedTable {
  readonly clock = new VirtualClock();
  readonly #random = new SeededRandom(1);
  readonly #unitsPerSecond: number;
  #paidAtMs = -Infinity;
  /** Time in which the application's reads were throttled too. */
  debtMs = 0;

  constructor(unitsPerSecond: number) {
    this.#unitsPerSecond = unitsPerSecond;
  }

  readonly retries = () => new RetryLoop({ clock: this.clock, random: this.#random }, 'scan');

  readonly read: PageSource['read'] = async ({ segment = { index: 0, count: 1 }, after }) => {
    const nowMs = this.clock.monotonicMs();
    if (this.#paidAtMs > nowMs) return THROTTLED;
    const costMs = (1_000 * PAGE_UNITS) / this.#unitsPerSecond;
    this.#paidAtMs = Math.max(this.#paidAtMs, nowMs - 1_000) + costMs;
    this.debtMs += Math.max(0, this.#paidAtMs - nowMs);
    await sleep(this.clock, PAGE_MS);
    const page = after === undefined ? segment.index : Number(stringOf(after.pk)) + segment.count;
    const key = { pk: { S: `${page}` } };
    const next = page + segment.count < PAGES ? key : undefined;
    return { kind: 'page', items: [key], next, dateMs: undefined };
  };
}

/** Scans, checks that each page came once, and returns the time that it took. */
function timeScan(table: LimitedTable, source: PageSource = table): Promise<number> {
  const scan = async () => {
    const beganMs = table.clock.monotonicMs();
    const pages = [];
    for await (const page of scanPages(source, { isParallel: true })) pages.push(page);
    const keys = pages.flatMap(({ items }) => items.map(({ pk }) => stringOf(pk)));
    expect([keys.length, new Set(keys).size]).toEqual([PAGES, PAGES]);
    return table.clock.monotonicMs() - beganMs;
  };
  return table.clock.run(scan());
}

test('a scan reads four pages at a time', async () => {
  expect(await timeScan(new LimitedTable(40_000))).toBe((1 + PAGES / 4) * PAGE_MS);
});

test.each([500, 2_000])(
  'a scan leaves the application room in %i units a second',
  async (units) => {
    const table = new LimitedTable(units);
    const tookMs = await timeScan(table);
    expect(table.debtMs / tookMs).toBeLessThan(0.1);
    expect(tookMs).toBeLessThan((3 * 1_000 * PAGES * PAGE_UNITS) / units);

    // Negative control: a scan that only retries.
    const starved = new LimitedTable(units);
    const read: PageSource['read'] = (position) =>
      starved.retries().send(() => starved.read(position));
    const greedyMs = await timeScan(starved, { ...starved, read });
    expect(starved.debtMs / greedyMs).toBeGreaterThan(0.4);
  },
);

test('a scan finishes on a table that serves a page every 20 seconds', async () => {
  expect(await timeScan(new LimitedTable(PAGE_UNITS / 20))).toBeLessThan(PAGES * 30_000);
});

test('a long scan takes no living process for dead', async () => {
  await using table = await startLargeTable();
  const { sessions, at } = await inspect(table.holdfast);
  expect(sessions.filter(({ endsAt }) => endsAt > at)).toHaveLength(12);
});

test.each([
  [{ megabytes: 2_000 }, '9 of 2000 MB read, about 1 d left, 6.4¢ in all'],
  [{ megabytes: 3 }, '9 MB read, 0.029¢ so far'],
  [{}, '9 MB read, 0.029¢ so far'],
])('the progress on a table that reports %j ends with %s', async (options, text) => {
  await using table = await startLargeTable(options);
  const lines: string[] = [];
  await inspect(table.holdfast, {
    onProgress(progress) {
      lines.push(describeProgress(progress));
      table.advance(60_000);
    },
  });
  expect(lines.at(-1)).toBe(`Scanning the table: ${text}`);
});
