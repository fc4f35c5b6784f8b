/** When a schema checks an item, and what it sees. `test/models` has random sequences of steps. */
import { isDeepStrictEqual as same } from 'node:util';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { type Transaction, typedTable } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { KEY, withSchema } from '../../../support/features/schemas.ts';
import { endingOf } from '../../../support/features/transactions.ts';

const id = z.string();
const stock = z.object({ id, left: z.int().min(0) });
const INVALID = 'item-invalid';

guarantee(
  'a write that breaks the schema commits nothing',
  { without: 'schema-skips-writes' },
  async (library) => {
    const { items, run, stored } = withSchema(stock, undefined, library);
    let effects = 0;
    const endings = [];
    for (const write of [items.put, items.insert]) {
      const body = (tx: Transaction) => {
        tx.put('items', { id: 'other' });
        tx.onCommit(() => effects++);
        return write(tx, { ...KEY, left: -1 });
      };
      endings.push(await run(body));
    }
    return same([endings, effects, stored('other')], [[INVALID, INVALID], 0, undefined]);
  },
);

guarantee(
  'concurrent updates that only add keep the rule of the schema',
  { without: { 'schema-update-stays-blind': 'keepsRule' } },
  async (library) => {
    const { stage, items, stored } = withSchema(stock, { left: 100 }, library);
    const take = () =>
      stage.client().transact((tx) => items.update(tx, KEY, { add: { left: -30 } }));
    const endings = await stage.run(Promise.all(Array.from({ length: 6 }, () => endingOf(take()))));
    return {
      refusesTheRest: endings.filter((each) => each === INVALID).length === 3,
      keepsRule: stored()?.left === 10,
    };
  },
);

guarantee(
  'no read returns an item that breaks the schema',
  { without: 'schema-skips-reads' },
  async (library) => {
    const { items, run } = withSchema(stock, { left: 'many' }, library);
    const endings = [
      await run((tx) => items.get(tx, KEY)),
      await run((tx) => items.getAll(tx, [{ id: 'absent' }, KEY])),
      await run((tx) => items.check(tx, KEY, () => true)),
    ];
    return endings.every((each) => each === INVALID);
  },
);

guarantee(
  'an item must still fit after a later step of tx',
  { without: { 'schema-forgets-its-item': 'checksUpdate' } },
  async (library) => {
    const { items, run } = withSchema(stock, undefined, library);
    const after = (step: (tx: Transaction) => void) =>
      run((tx) => {
        items.put(tx, { ...KEY, left: 0 });
        step(tx);
      });
    const updated = await after((tx) => tx.update('items', KEY, { add: { left: -1 } }));
    return {
      checksUpdate: updated === INVALID,
      checksPut: (await after((tx) => tx.put('items', KEY))) === INVALID,
    };
  },
);

guarantee(
  'a put through another schema changes the kind of an item',
  { without: 'schema-outlives-its-kind' },
  async (library) => {
    const { items, tableOf, run, stored } = withSchema(stock, { left: 1 }, library);
    await run((tx) => {
      items.update(tx, KEY, { add: { left: -1 } });
      tableOf(z.object({ id, isRetired: z.boolean() })).put(tx, { ...KEY, isRetired: true });
    });
    return same(stored(), { ...KEY, isRetired: true });
  },
);

test('the commit waits for the check of a read that nobody awaits', async () => {
  const slow = stock.refine((): Promise<boolean> => sleep(stage.clock, 50).then(() => true));
  const { stage, items, transact, stored } = withSchema(slow, { left: 1 });
  await transact((tx) => {
    void items.get(tx, KEY).then(() => tx.update('items', KEY, { set: { left: 2 } }));
  });
  expect(stored()?.left).toBe(2);
});

guarantee(
  'a timeout ends a call whose schema is slow',
  { without: { 'schema-outlasts-the-call': 'doesNotWaitForSchema' } },
  async (library) => {
    let hasAnswered = false;
    const slow = stock.refine(async (): Promise<boolean> => {
      await sleep(stage.clock, 1_200);
      hasAnswered = true;
      return true;
    });
    const { stage, shop, items } = withSchema(slow, undefined, library);
    const call = shop.transact((tx) => items.put(tx, { ...KEY, left: 1 }), { timeoutMs: 1_000 });
    const ending = endingOf(call).then((code) => ({
      timesOut: code === 'transaction-timeout',
      doesNotWaitForSchema: !hasAnswered,
    }));
    return stage.run(ending);
  },
);

guarantee(
  'a strict schema never sees the version',
  { without: 'schema-sees-the-version' },
  async (library) => {
    const { items, run, stored } = withSchema(stock.strict(), { left: 1 }, library);
    await run((tx) => items.update(tx, KEY, { add: { left: 1 } }));
    return stored()?.left === 2;
  },
);

guarantee(
  'binary data is checked as a read returns it',
  { without: { 'schema-sees-a-buffer': 'refusesBuffer' } },
  async (library) => {
    const put = (kind: typeof Buffer | typeof Uint8Array) => {
      const schema = z.object({ id, data: z.custom((data) => data instanceof kind) });
      const { items, run } = withSchema(schema, undefined, library);
      return run((tx) => items.put(tx, { ...KEY, data: Buffer.from('tea') }));
    };
    return {
      acceptsUint8Array: (await put(Uint8Array)) === undefined,
      refusesBuffer: (await put(Buffer)) === INVALID,
    };
  },
);

guarantee(
  'a wrapper of tx is refused',
  { without: 'schema-accepts-a-stand-in' },
  async (library) => {
    const { items, run } = withSchema(stock, undefined, library);
    const ending = await run((tx) => items.put({ put: tx.put.bind(tx) }, { ...KEY, left: -1 }));
    return ending === 'invalid-argument';
  },
);

guarantee(
  'a schema in place of the options is refused',
  { without: 'schema-in-place-of-options' },
  async (library) => {
    const declare = async () => library.typedTable('items', stock as never);
    return (await endingOf(declare())) === 'invalid-argument';
  },
);

test.each([undefined, null, {}, stock.shape])('the schema %o is refused', (schema) => {
  expect(() => typedTable('items', { schema } as never)).toThrow(/^schema.*Standard Schema/);
});

test('only the final item of a transaction has to fit', async () => {
  const { items, transact, stored } = withSchema(stock, { left: 5 });
  await transact((tx) => [-10, 11].map((left) => items.update(tx, KEY, { add: { left } })));
  expect(stored()?.left).toBe(6);
});

test('a failed insert leaves nothing to check', async () => {
  const { items, transact, stored } = withSchema(stock, { price: 1 });
  await transact(async (tx) => {
    await tx.get('items', KEY);
    await items.insert(tx, { ...KEY, left: -1 }).catch(() => undefined);
    tx.update('items', KEY, { set: { price: 2 } });
  });
  expect(stored()).toEqual({ ...KEY, price: 2 });
});

test('a check that nobody awaits sees the item before the write that follows it', async () => {
  const { items, transact } = withSchema(stock.extend({ left: z.int().default(3) }), {});
  const seen: unknown[] = [];
  await transact((tx) => {
    void items.check(tx, KEY, (item) => seen.push(item?.left) > 0);
    items.update(tx, KEY, { add: { left: -1 } });
  });
  expect(seen).toEqual([3]);
});

test('in a group commit, an invalid item fails only its input', async () => {
  const { stage, shop, items, stored } = withSchema(stock, { left: 3 });
  const body = (tx: Transaction, left: number) => items.update(tx, KEY, { add: { left } });
  const results = await stage.run(shop.transactAllSettled([-1, -3, 5], body, { key: String }));
  expect(results).toMatchObject([{ value: {} }, { reason: { code: INVALID } }, { value: {} }]);
  expect(stored()?.left).toBe(7);
});

test('the steps still refuse a further argument, and a predicate that is no function', async () => {
  const { items, run } = withSchema(stock, { left: 1 });
  const call = (step: keyof Transaction & keyof typeof items, ...given: unknown[]) =>
    run((tx) => Reflect.apply(items[step], undefined, [tx, ...given]));
  expect(await call('put', { ...KEY, left: 1 }, { if: 'absent' })).toBe('invalid-argument');
  expect(await call('check', KEY, true)).toBe('invalid-argument');
});

const HUGE = 'x'.repeat(500_000);

guarantee(
  'an item that is too large is refused before its schema runs',
  { without: 'schema-checks-oversized-items' },
  async (library) => {
    let runs = 0;
    const schema = z.looseObject({ id }).refine(() => ++runs);
    const { items, run } = withSchema(schema, {}, library);
    const endings = [
      await run((tx) => items.put(tx, { ...KEY, text: HUGE })),
      await run((tx) => items.insert(tx, { id: 'b', text: HUGE })),
      await run((tx) => items.update(tx, KEY, { set: { text: HUGE }, add: { edits: 1 } })),
    ];
    expect(endings).toEqual(endings.map(() => 'transaction-too-large'));
    return runs === 0;
  },
);

test('only the final item of a transaction has to be small enough', async () => {
  const { items, transact, stored } = withSchema(z.object({ id, text: z.string() }));
  await transact(async (tx) => {
    items.put(tx, { ...KEY, text: HUGE });
    const item = await items.get(tx, KEY);
    items.update(tx, KEY, { set: { text: `${item?.text}`.slice(0, 409_000) } });
  });
  expect(stored()?.text).toHaveLength(409_000);
});
