/** Records whose keys a schema normalizes, and the migrations that look like them. */
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { KEY, withSchema } from '../../../support/features/schemas.ts';

const base = z.object({ id: z.string(), title: z.string().optional() });
const withValue = (value: z.ZodType) => base.extend({ value });
const lower = z.string().toLowerCase();
const shares = z.record(lower, z.int());
const retitle = { set: { title: 'Jam' } };

guarantee(
  'an update does not store the entry of a record under a second key',
  { without: 'schema-doubles-renamed-keys' },
  async (library) => {
    const value = { Ada: 60, bob: 40 };
    const { items, run } = withSchema(withValue(shares), { value }, library);
    return (await run((tx) => items.update(tx, KEY, retitle))) === 'item-invalid';
  },
);

guarantee(
  'a changed key is also refused where the schema can fall back to a shape without the record',
  { without: 'schema-doubles-keys-in-a-union' },
  async (library) => {
    const schemas = [withValue(shares).or(base), withValue(shares.catch({}))];
    const endings = schemas.map((schema) => {
      const { items, run } = withSchema(schema, { value: { Ada: 60 } }, library);
      return run((tx) => items.update(tx, KEY, retitle));
    });
    return (await Promise.all(endings)).every((each) => each === 'item-invalid');
  },
);

const ofValibot = v.record(v.pipe(v.string(), v.toLowerCase()), v.number());
const ofZod3 = z3.record(z3.string().toLowerCase(), z3.number());
const keyedBy = (key: z.ZodType<string>) => withValue(z.record(key, z.int()));

test.each([
  ['of zod 3', z3.object({ id: z3.string(), value: ofZod3 }), { Ada: 1 }],
  ['of valibot', v.object({ id: v.string(), value: ofValibot }), { Ada: 1 }],
  ['of email addresses', keyedBy(z.email().toLowerCase()), { 'Ada@example.com': 1 }],
  ['that trims', keyedBy(z.string().trim()), { ' 1': 1 }],
  ['of short codes', keyedBy(z.string().length(2).toUpperCase()), { dE: 1 }],
  ['of a few names', keyedBy(lower.regex(/^(red|blue)$/)), { Red: 1 }],
  ['of a few names in capitals', keyedBy(lower.regex(/^(red|blue)$/)), { RED: 1 }],
  ['with two spellings of a key', withValue(shares), { Ada: 1, ADA: 2 }],
  ['of maps', withValue(z.record(lower, z.object({ n: z.int().default(1) }))), { Ada: {} }],
  ['of sets', withValue(z.record(lower, z.set(z.int()))), { Ada: new Set([1]) }],
  ['in a list', withValue(z.array(shares.nullable())), [{ bob: 1 }, null, { Ada: 1 }]],
  ['in a record', withValue(z.record(z.string(), shares)), { tea: { Ada: 1 } }],
])('each step refuses a changed key in a record %s', async (_, schema, value) => {
  const { items, transact, stored } = withSchema(schema, { value });
  const steps: ((tx: Transaction) => unknown)[] = [
    (tx) => items.get(tx, KEY),
    (tx) => items.update(tx, KEY, retitle),
    (tx) => items.put(tx, { ...KEY, value }),
    (tx) => items.insert(tx, { id: 'b', value }),
  ];
  for (const step of steps)
    await expect(transact(step)).rejects.toThrow('would transform a name: value.');
  expect(stored()).toEqual({ ...KEY, value });
});

function toCents({ price, ...rest }: { price?: number | undefined }) {
  return price === undefined ? rest : { ...rest, cents: Math.round(price * 100) };
}

guarantee(
  'a transform that declares an old attribute and a new one still migrates',
  { without: 'schema-takes-a-migration-for-a-record' },
  async (library) => {
    const both = z.object({ price: z.number().optional(), cents: z.int().optional() });
    const old = { value: { price: 4.35 } };
    const { items, run } = withSchema(withValue(both.transform(toCents)), old, library);
    return (await run((tx) => items.update(tx, KEY, retitle))) === undefined;
  },
);

guarantee(
  'a preprocess that converts the case of names still migrates',
  { without: 'schema-takes-a-preprocess-for-a-record' },
  async (library) => {
    const toLowerCase = (map: object) =>
      Object.fromEntries(Object.entries(map).map(([name, value]) => [name.toLowerCase(), value]));
    const value = z.preprocess(toLowerCase, z.object({ name: z.string().optional() }));
    const { items, run } = withSchema(withValue(value), { value: { Name: 'Ada' } }, library);
    return (await run((tx) => items.update(tx, KEY, retitle))) === undefined;
  },
);

test('a default may differ only in case from an unknown attribute', async () => {
  const schema = base.extend({ userID: z.string().default('nobody'), shares });
  const old = { userId: 'u1', shares: { ada: 1 } };
  const { items, transact, stored } = withSchema(schema, old);
  await transact((tx) => items.update(tx, KEY, retitle));
  expect(stored()).toEqual({ ...KEY, ...old, title: 'Jam', userID: 'nobody' });
});
