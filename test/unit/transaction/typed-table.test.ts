/** Typed tables at run time. `test/release/package/typed-tables-program.ts` tests their types. */
import { describe, expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { type Transaction, transactions, typedTable } from '../../../lib/transaction/index.ts';
import { endingOf, TransactionStage } from '../../support/features/transactions.ts';

type Item = { id: string; value: number; note?: string };
type Body = (tx: Transaction) => unknown;

const items = typedTable<Item>('items').keyedBy('id');
const [old, fresh] = [{ id: 'old' }, { id: 'fresh' }];
const changes = { set: { value: 2 }, add: { value: 3 }, remove: ['note'] } as const;
const condition = { ConditionExpression: 'attribute_exists(id)' };

/** Returns how a transaction ends, and its requests. */
async function observe(body: Body) {
  const stage = new TransactionStage();
  stage.write({ id: { S: 'old' }, value: { N: '1' }, note: { S: 'gift' } });
  const requests: unknown[] = [];
  const shop = stage.client(({ operation, request }, next) => {
    requests.push({ operation, request });
    return next();
  });
  const ending = await stage.run(shop.transact(body)).then(
    ({ value }) => ({ value }),
    ({ code, message }) => ({ code, message }),
  );
  return { ending, requests, stored: stage.tables.itemsOf('items') };
}

function start(tables: Record<string, readonly string[]>) {
  const table = new VirtualTable({ tables, latency: 'none' });
  const shop = transactions(table.process('shop').holdfast, { tables });
  return async (body: Body) => (await table.clock.run(shop.transact(body))).value;
}

test.each([
  ['get', [old], { value: { ...old, value: 1, note: 'gift' } }],
  ['get', [{}], { code: 'invalid-argument' }],
  ['put', [{ ...old, value: 2 }], { value: undefined }],
  ['put', [{ ...old, value: 2 }, condition], { code: 'invalid-argument' }],
  ['insert', [{ ...fresh, value: 2 }], { value: undefined }],
  ['insert', [{ ...old, value: 2 }], { code: 'check-failed' }],
  ['insert', [{ ...fresh, value: 2 }, condition], { code: 'invalid-argument' }],
  ['update', [old, changes], { value: undefined }],
  ['update', [old, changes, condition], { code: 'invalid-argument' }],
  ['delete', [old], { value: undefined }],
  ['delete', [old, condition], { code: 'invalid-argument' }],
  ['check', [old, Boolean], { value: undefined }],
  ['check', [fresh, Boolean], { code: 'check-failed' }],
  ['check', [fresh, Boolean, 'the item exists'], { code: 'check-failed' }],
] as const)('%s with %j has the requests and the ending of the step', async (name, given, end) => {
  const typed = await observe((tx) => Reflect.apply(items[name], undefined, [tx, ...given]));
  expect(typed.ending).toMatchObject(end);
  expect(typed).toEqual(await observe((tx) => Reflect.apply(tx[name], tx, ['items', ...given])));
});

test('getAll of a typed table has the requests and the result of the step', async () => {
  const typed = await observe((tx) => items.getAll(tx, [fresh, old]));
  expect(typed.ending).toMatchObject({ value: [undefined, old] });
  const keys = [fresh, old].map((key) => ['items', key] as const);
  expect(typed).toEqual(await observe((tx) => tx.getAll(keys)));
});

test('a failed insert of a typed table fails the transaction, also without await', async () => {
  const { ending } = await observe((tx) => void items.insert(tx, { ...old, value: 2 }));
  expect(ending).toMatchObject({ code: 'check-failed' });
});

test('kinds of item share a table with a sort key', async () => {
  const shows = typedTable<{ pk: string; sk: 'show'; left: number }>('data').keyedBy('pk', 'sk');
  const seats = typedTable<{ pk: string; sk: `seat/${number}` }>('data').keyedBy('pk', 'sk');
  const tables = { ...shows.definition, ...seats.definition, ...items.definition };
  expect(tables).toEqual({ [shows.name]: ['pk', 'sk'], items: ['id'] });
  const transact = start(tables);
  const show = { pk: 'gala', sk: 'show', left: 1 } as const;
  const seat = { pk: 'gala', sk: 'seat/7' } as const;
  await transact((tx) => Promise.all([shows.insert(tx, show), seats.insert(tx, seat)]));
  const read: Body = (tx) => Promise.all([shows.get(tx, show), seats.get(tx, seat)]);
  expect(await transact(read)).toEqual([show, seat]);
});

test("a typed table takes zod's types", async () => {
  const id = z.string().brand<'id'>();
  const Payment = z.discriminatedUnion('status', [
    z.object({ id, status: z.literal('open'), cents: z.number(), note: z.string().nullish() }),
    z.object({ id, status: z.literal('paid'), cents: z.number() }).readonly(),
  ]);
  const payments = typedTable<z.infer<typeof Payment>>('payments').keyedBy('id');
  const payment = Payment.parse({ id: 'p', status: 'open', cents: 1, note: null });
  const stored = await start(payments.definition)(async (tx) => {
    payments.put(tx, payment);
    payments.update(tx, payment, { set: { status: 'paid' }, add: { cents: 2 }, remove: ['note'] });
    // @ts-expect-error The name is misspelled.
    payments.update(tx, payment, { add: { cnets: undefined } });
    // @ts-expect-error A plain string lacks the brand.
    await payments.get(tx, { id: 'p' });
    const found = await payments.get(tx, payment);
    expectTypeOf(found).toEqualTypeOf<z.infer<typeof Payment> | undefined>();
    return found;
  });
  expect(stored).toEqual({ id: 'p', status: 'paid', cents: 3 });
});

describe.each([undefined, null, '', 'undefined', {}])('a typed table with the name %j', (name) => {
  const unnamed = typedTable<Item>(name as string).keyedBy('id');

  test('defines no table, and leaves the other tables usable', async () => {
    expect(unnamed.definition).toEqual({});
    const transact = start({ ...unnamed.definition, ...items.definition });
    await transact((tx) => items.put(tx, { ...old, value: 1 }));
    expect(await transact((tx) => items.get(tx, old))).toEqual({ ...old, value: 1 });
  });

  test('says what is missing at each use, and writes nothing', async () => {
    const message = /^typedTable\(name\).* keyed by id \(is its environment variable set\?\)/;
    expect(() => unnamed.name).toThrow(message);
    for (const method of ['get', 'getAll', 'put', 'insert', 'update', 'delete', 'check'] as const) {
      const { ending, stored } = await observe((tx) => {
        items.delete(tx, old);
        return Reflect.apply(unnamed[method], unnamed, [tx, old]);
      });
      expect(ending).toEqual({ code: 'invalid-argument', message: expect.stringMatching(message) });
      expect(stored).toHaveLength(1);
    }
  });
});

test('a typed table shows the right call to JavaScript that makes a wrong one', async () => {
  expect(() => Reflect.apply(items.get, items, [old])).toThrow('as in table.get(tx, …)');
  expect(() => Reflect.apply(items.put, items, [])).toThrow('as in table.put(tx, …)');
  const withOneKey = start(items.definition)((tx) => items.getAll(tx, old as never));
  expect(await endingOf(withOneKey)).toBe('invalid-argument');
});

test('the key names of a typed table are checked where its definition is used', () => {
  const keyedBy = typedTable<Item>('items').keyedBy as (...names: unknown[]) => typeof items;
  expect(keyedBy('id', undefined).definition).toEqual({ items: ['id'] });
  for (const names of [[], [undefined, 'id'], [['id']], ['id', 'value', 'note']]) {
    expect(() => start(keyedBy(...names).definition)).toThrow('tables.items');
  }
});
