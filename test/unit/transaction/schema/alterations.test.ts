/** What a schema would transform or strip. */
import { isDeepStrictEqual as same } from 'node:util';
import { type } from 'arktype';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { ExactNumber, type Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { KEY, withSchema } from '../../../support/features/schemas.ts';

const id = z.string();
const cart = z.object({ id, lines: z.array(z.object({ sku: z.string() })) });
const [tea, jam] = [{ sku: 'tea', isGift: true }, { sku: 'jam' }];
const INVALID = 'item-invalid';

guarantee(
  'a value that the schema would transform is refused, and one that it keeps is not',
  { without: { 'schema-accepts-transforms': 'refusesTransformedValue' } },
  async (library) => {
    const schema = z.object({ id, email: z.string().toLowerCase() });
    const { items, run } = withSchema(schema, undefined, library);
    const put = (email: string) => run((tx) => items.put(tx, { ...KEY, email }));
    return {
      acceptsKeptValue: (await put('ada@')) === undefined,
      refusesTransformedValue: (await put('Ada@')) === INVALID,
    };
  },
);

guarantee(
  'a derived attribute is refused, also beside a default',
  { without: ['schema-accepts-derived-values', 'schema-stops-at-a-refused-probe'] },
  async (library) => {
    const schema = z
      .object({ id, count: z.int().default(1) })
      .transform((item) => ({ ...item, cents: 450 * item.count }));
    const { items, run } = withSchema(schema, undefined, library);
    return (await run((tx) => items.put(tx, KEY))) === INVALID;
  },
);

guarantee(
  'a new attribute that the schema would strip is refused, at any depth',
  { without: 'schema-stores-new-attributes' },
  async (library) => {
    const { items, run } = withSchema(cart, { lines: [tea], isAdmin: false }, library);
    const endings = [
      await run((tx) => items.put(tx, { ...KEY, lines: [], isAdmin: true })),
      await run((tx) => items.update(tx, KEY, { set: { lines: [{ ...jam, isFree: true }] } })),
      await run((tx) => items.update(tx, KEY, { add: { likes: 1 } })),
    ];
    return endings.every((each) => each === INVALID);
  },
);

guarantee(
  "a newer deploy's attributes survive a later put, and a move",
  { without: ['schema-refuses-stored-attributes', 'schema-judges-an-unread-item'] },
  async (library) => {
    const { items, run, stored } = withSchema(cart, { lines: [tea], coupon: 'NEW' }, library);
    const shown = (await run((tx) => items.get(tx, KEY))) as typeof KEY;
    await run((tx) => items.put(tx, { ...shown, lines: [jam, tea] }));
    await run(async (tx) => items.insert(tx, { ...(await items.get(tx, KEY)), id: 'b' }));
    return same(stored('b'), { id: 'b', lines: [jam, tea], coupon: 'NEW' });
  },
);

guarantee(
  'a stored number may be written back in another notation',
  { without: 'schema-compares-notations' },
  async (library) => {
    const old = { lines: [], rate: new ExactNumber('0.0000001') };
    const { items, run } = withSchema(cart, old, library);
    const writeBack = async (tx: Transaction) =>
      items.put(tx, { ...(await items.get(tx, KEY)), ...KEY });
    return (await run(writeBack)) === undefined;
  },
);

guarantee(
  'an update leaves the attributes of other writers alone',
  { without: 'schema-judges-untouched-attributes' },
  async (library) => {
    const { items, run, stored } = withSchema(cart, { lines: [] }, library);
    await run((tx) => {
      tx.update('items', KEY, { add: { likes: 1 } });
      items.update(tx, KEY, { set: { lines: [jam] } });
    });
    return same(stored(), { ...KEY, lines: [jam], likes: 1 });
  },
);

guarantee(
  'what an earlier input of a group commit has written counts as stored',
  { without: 'schema-misses-earlier-inputs' },
  async (library) => {
    const { stage, shop, items, stored } = withSchema(cart, { lines: [], likes: 1 }, library);
    const body = async (tx: Transaction, input: string) =>
      input === 'like'
        ? tx.update('items', KEY, { add: { likes: 1 } })
        : items.put(tx, { ...(await items.get(tx, KEY)), ...KEY, lines: [jam] });
    await stage.run(shop.transactAllSettled(['like', 'save'], body, { key: String }));
    return same(stored(), { ...KEY, lines: [jam], likes: 2 });
  },
);

test.each([
  ['coerces', z.coerce.number(), '5'],
  ['turns into a bigint', z.coerce.bigint(), 5],
  ['catches', z.int().catch(0), 'five'],
  ['drops from a list', z.array(z.int()).transform((all) => all.slice(1)), [1, 2]],
  ['turns into undefined', z.null().transform(() => undefined), null],
  ['turns into an instance', z.string().transform((text) => new URL(text)), 'https://example.com/'],
  ['changes in place', z.custom<number[]>().transform((all) => all.reverse()), [1, 2]],
])('a read refuses a value that the schema %s', async (_, schema, value) => {
  const { items, transact } = withSchema(z.object({ id, value: schema }), { value });
  await expect(transact((tx) => items.get(tx, KEY))).rejects.toThrow(
    /would transform a value: value/,
  );
});

test('sets, bytes, and long numbers that a schema copies are no transforms', async () => {
  const values = {
    tags: new Set(['a', 'b']),
    bytes: new Uint8Array([1, 2]),
    big: 2n ** 60n,
    exact: new ExactNumber('0.12345678901234567890123'),
  };
  const schema = z.object({
    id,
    tags: z.set(z.string()),
    bytes: z.instanceof(Uint8Array).transform((bytes) => bytes.slice()),
    big: z.bigint(),
    exact: z.instanceof(ExactNumber),
  });
  const { items, transact } = withSchema(schema.readonly());
  await transact((tx) => items.put(tx, { ...KEY, ...values }));
  expect(await transact((tx) => items.get(tx, KEY))).toEqual({ ...KEY, ...values });
});

test.each([
  ['keeps unknown attributes', type({ id: 'string' }), undefined],
  ['strips them', type({ '+': 'delete', id: 'string' }), INVALID],
  ['refuses them', type({ '+': 'reject', id: 'string' }), INVALID],
])('a schema of ArkType that %s decides about a new one', async (_, schema, ending) => {
  const { items, run } = withSchema(schema);
  expect(await run((tx) => items.put(tx, { ...KEY, isAdmin: true }))).toBe(ending);
});
