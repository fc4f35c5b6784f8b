import { expect } from 'vitest';
import type { PlainTable, QueryRequest } from '../../../support/tables/plain-table.ts';
import type { StoreFixture, StoreTest } from './harness.ts';

type QueryOptions = Omit<QueryRequest, 'pk' | 'consistent'>;

/** Queries of a partition: rows, order and pages. */
export function querySuite(testOn: StoreTest): void {
  rangeTests(testOn);
  pageTests(testOn);
  refusalTests(testOn);
}

function rangeTests(testOn: StoreTest): void {
  testOn('a query reads one partition, ordered by sort key', async (fixture) => {
    await fill(fixture, ['b', 'a', 'c', 'ab', 'Z', '1']);
    const stranger = { pk: `${fixture.key.pk}#`, sk: 'a' };
    await fixture.given({ stranger: true }, stranger);
    expect(await sorted(fixture)).toEqual(['1', 'Z', 'a', 'ab', 'b', 'c']);
    expect(await sorted(fixture, { order: 'descending' })).toEqual([
      ...['c', 'b', 'ab', 'a', 'Z', '1'],
    ]);
  });

  testOn('a query of an empty partition is one empty page', async ({ store, key }) => {
    const result = await store.query({ pk: key.pk, consistent: false });
    expect(result).toMatchObject({ kind: 'page', items: [] });
    expect(result).not.toHaveProperty('next', expect.anything());
  });

  testOn('a query by prefix returns the rows with that prefix', async (fixture) => {
    await fill(fixture, ['a', 'ab', 'abc', 'ac', 'b']);
    expect(await sorted(fixture, { range: { prefix: 'ab' } })).toEqual(['ab', 'abc']);
    expect(await sorted(fixture, { range: { prefix: 'x' } })).toEqual([]);
    const backwards = { range: { prefix: 'a' }, order: 'descending' } as const;
    expect(await sorted(fixture, backwards)).toEqual(['ac', 'abc', 'ab', 'a']);
  });

  testOn('a query by range includes both bounds', async (fixture) => {
    await fill(fixture, ['a', 'b', 'ba', 'c', 'd']);
    expect(await sorted(fixture, { range: { from: 'b', to: 'c' } })).toEqual(['b', 'ba', 'c']);
    expect(await sorted(fixture, { range: { from: 'bb', to: 'bz' } })).toEqual([]);
    expect(await sorted(fixture, { range: { from: 'd', to: 'd' } })).toEqual(['d']);
  });

  testOn('a query returns complete and current rows', async (fixture) => {
    const { store, key } = fixture;
    await fixture.given({ list: [1, { deep: null }], flag: true });
    const write = { kind: 'put', item: { ...key, count: 2 } } as const;
    expect(await store.write(write)).toMatchObject({ kind: 'applied' });
    const result = await store.query({ pk: key.pk, consistent: true });
    expect(result).toMatchObject({ kind: 'page', items: [{ ...key, count: 2 }] });
  });
}

function pageTests(testOn: StoreTest): void {
  const names = Array.from({ length: 7 }, (_, n) => `row-${n}`);

  testOn('a query continues after its last page, in both directions', async (fixture) => {
    await fill(fixture, names);
    const { store, key } = fixture;
    for (const order of ['ascending', 'descending'] as const) {
      const expected = order === 'ascending' ? names : names.toReversed();
      const first = await store.query({ pk: key.pk, consistent: true, limit: 3, order });
      expect(first).toMatchObject({ kind: 'page', next: expected[2] });
      expect(await sorted(fixture, { limit: 3, order })).toEqual(expected);
    }
  });

  testOn('a limit applies within a range, and the last page has no next', async (fixture) => {
    await fill(fixture, names);
    const range = { from: 'row-1', to: 'row-5' };
    expect(await sorted(fixture, { range, limit: 2 })).toEqual(names.slice(1, 6));
    expect(await sorted(fixture, { range, limit: 5 })).toEqual(names.slice(1, 6));
  });

  testOn('a page ends at 1 MB, and another one follows', async (fixture) => {
    const { store, key } = fixture;
    const value = 'x'.repeat(300 * 1_024);
    for (const name of names.slice(0, 5)) await fixture.given({ value }, { pk: key.pk, sk: name });
    const first = await store.query({ pk: key.pk, consistent: true });
    if (first.kind === 'failed') throw new Error(first.failure.message);
    expect(first.items.length).toBeLessThan(5);
    expect(await sorted(fixture)).toEqual(names.slice(0, 5));
  });

  testOn(
    'a query costs by the total size of its page',
    async (fixture) => {
      const units: (number | undefined)[] = [];
      const store = fixture.open(({ capacityUnits }) => units.push(capacityUnits));
      for (const name of names) {
        await fixture.given({ value: 'x'.repeat(1_000) }, { pk: fixture.key.pk, sk: name });
      }
      units.length = 0;
      await store.query({ pk: fixture.key.pk, consistent: true });
      await store.query({ pk: fixture.key.pk, consistent: false });
      expect(units).toEqual([2, 1]);
    },
    'consumed capacity',
  );
}

function refusalTests(testOn: StoreTest): void {
  testOn('a query by a range with reversed bounds is refused', async ({ store, key }) => {
    const range = { from: 'c', to: 'b' };
    expect(await store.query({ pk: key.pk, consistent: true, range })).toMatchObject({
      kind: 'failed',
      failure: { reason: 'invalid-request' },
    });
  });

  testOn('a query that was aborted before is not sent', async ({ open, key }) => {
    let requests = 0;
    const store = open(() => {
      requests += 1;
    });
    const query = { pk: key.pk, consistent: true };
    const signal = AbortSignal.abort(new Error('enough'));
    expect(await store.query(query, { signal })).toMatchObject({
      kind: 'failed',
      failure: { reason: 'aborted', cause: signal.reason },
    });
    expect(requests).toBe(0);
  });
}

async function fill({ key, given }: StoreFixture, names: readonly string[]): Promise<void> {
  for (const sk of names) await given({ name: sk }, { pk: key.pk, sk });
}

/** Sort keys of all rows of a query, in order, for each page. */
async function sorted(fixture: StoreFixture, options: QueryOptions = {}): Promise<string[]> {
  const query = { ...options, pk: fixture.key.pk, consistent: true };
  const found: string[] = [];
  for (let page = await read(fixture.store, query); ;) {
    expect(page.items.length).toBeLessThanOrEqual(options.limit ?? Number.POSITIVE_INFINITY);
    found.push(...page.items.map(({ sk }) => String(sk)));
    if (page.next === undefined) return found;
    page = await read(fixture.store, { ...query, after: page.next });
  }
}

async function read(store: PlainTable, request: QueryRequest) {
  const result = await store.query(request);
  if (result.kind === 'failed') throw new Error(result.failure.message);
  return result;
}
