/** What `item-invalid` tells, and what it keeps out of logs. */
import { inspect } from 'node:util';
import { type } from 'arktype';
import { type as type2 } from 'arktype-2';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import {
  ItemInvalidError,
  type StandardSchema,
  type Transaction,
} from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { KEY, withSchema } from '../../../support/features/schemas.ts';

const id = z.string();
const patient = { ...KEY, note: 'SECRET note', contact: { email: 'SECRET address' } };

const OF_ZOD = z.object({ id, contact: z.object({ email: z.email() }) });
const OF_VALIBOT = v.object({ contact: v.object({ email: v.pipe(v.string(), v.email()) }) });
const OF_ARKTYPE = type({ contact: { email: 'string.email' } });

function errorOf(schema: StandardSchema, library?: Library): Promise<unknown> {
  const { items, transact } = withSchema(schema, undefined, library);
  return transact((tx) => items.put(tx, patient)).catch((error: unknown) => error);
}

test.each([
  ['zod', OF_ZOD, 'Invalid email address'],
  ['valibot', OF_VALIBOT, 'expected email'],
  ['ArkType', OF_ARKTYPE, 'expected an email address'],
])('the error for a schema of %s says where, why, and what to do', async (_, schema, why) => {
  const error = await errorOf(schema);
  expect(error).toBeInstanceOf(ItemInvalidError);
  expect(error).toMatchObject({
    code: 'item-invalid',
    table: 'items',
    key: KEY,
    message: expect.stringContaining(`contact.email: ${why}. Correct the write`),
  });
  const issue = { message: expect.any(String), path: ['contact', 'email'] };
  expect((error as ItemInvalidError).issues).toEqual([issue]);
});

guarantee(
  'a log of the error shows no value of the item',
  { without: ['schema-message-quotes-values', 'schema-issues-are-logged'] },
  async (library) => {
    const schemas = [
      OF_ZOD,
      OF_VALIBOT,
      OF_ARKTYPE,
      z3.object({ note: z3.enum(['none']) }),
      z.object({ note: z.string().refine((text) => JSON.parse(text)) }),
      z.object({ id, note: z.string().toLowerCase() }),
      z.object({ id }),
      v.strictObject({ id: v.string() }),
      v.variant('note', [v.object({ note: v.literal('none') })]),
      type({ note: '"none" | "some"' }),
      type({ note: 'string.json' }),
      type({ note: 'string < 3 & /^x/' }),
      type({ note: 'number' }).or({ contact: { email: 'number' } }),
      type({ note: 'string' }).narrow(() => false),
    ];
    const errors = await Promise.all(schemas.map((schema) => errorOf(schema, library)));
    expect(errors).toMatchObject(schemas.map(() => ({ code: 'item-invalid' })));
    return !(inspect(errors, { depth: null }) + JSON.stringify(errors)).includes('SECRET');
  },
);

test("the error has the text of a program's own rule of valibot", async () => {
  const schema = v.pipe(
    v.object({}),
    v.check(() => false, 'ends too early'),
  );
  expect(`${await errorOf(schema)}`).toContain('the item as a whole: ends too early');
});

test('the error of a read advises a migration', async () => {
  const { items, transact } = withSchema(z.object({ id, cents: z.int() }), {});
  const error = /the stored item .*cents \(missing\).*read the item with tx.get\(\) and migrate it/;
  await expect(transact((tx) => items.get(tx, KEY))).rejects.toThrow(error);
});

test('the error of an update says if the item is missing', async () => {
  const { items, transact } = withSchema(z.object({ id, name: z.string(), visits: z.int() }));
  const update = transact((tx) => items.update(tx, KEY, { add: { visits: 1 }, mustExist: false }));
  await expect(update).rejects.toThrow(/the item that an update would create .*name \(missing\)/);
});

test('the message has a few of many issues, and no line break of a name', async () => {
  const { items, transact } = withSchema(z.object({ id }));
  const entries = Array.from({ length: 100 }, (_, index) => [`line\n${index}`, true]);
  const put = transact((tx) => items.put(tx, { ...KEY, ...Object.fromEntries(entries) }));
  const { message, issues } = (await put.catch((error: unknown) => error)) as ItemInvalidError;
  expect(message).toMatch(/^[^\n]{1,200}; and more\. Declare it, or leave it out$/);
  expect(issues).toHaveLength(100);
});

guarantee(
  'a log of the error shows no value that a union of ArkType 2 has refused',
  { without: 'schema-message-quotes-a-union' },
  async (library) => {
    const schemas = [
      type2({ note: 'boolean' }),
      type2({ note: '"none" | "some"' }),
      type2({ note: 'string.ip & string < 3' }),
      type2({ note: 'string < 3 & /^x/ | ""' }),
      type2({ note: 'string.json' }),
      type2({ contact: { '[string]': 'string.email | ""' } }),
      type2({ note: 'string.ip' }).or({ contact: { email: 'boolean' } }),
    ];
    const errors = await Promise.all(schemas.map((schema) => errorOf(schema, library)));
    expect(errors).toMatchObject(schemas.map(() => ({ code: 'item-invalid' })));
    return !(inspect(errors, { depth: null }) + JSON.stringify(errors)).includes('SECRET');
  },
);

test.each([
  ['note: expected "none" or "some".', type2({ note: '"none" | "some"' })],
  ['note: expected an IP address.', type2({ note: 'string.ip' })],
  ['note: expected an IP address.', type({ note: 'string.ip' })],
  ['note: expected matched by ^x and at most length 2.', type2({ note: 'string < 3 & /^x/' })],
  ['expected a number in a or a number in b.', type2({ a: 'number' }).or({ b: 'number' })],
])('the error for several rules of ArkType says "%s"', async (text, schema) => {
  expect(`${await errorOf(schema)}`).toContain(text);
});

guarantee(
  'the message stays short if a reason, a name, or the key is long',
  { without: 'schema-message-has-no-limit' },
  async (library) => {
    const long = '\n😀'.repeat(10_000);
    const names = Object.fromEntries([...'abcdef'].map((letter) => [letter + long, 1]));
    const lengths = [];
    for (const schema of [z.strictObject({}), z.record(id, z.literal(long))]) {
      const { items, transact } = withSchema(schema, undefined, library);
      const put = transact((tx) => items.put(tx, { id: long, ...names }));
      const { message, issues } = (await put.catch((error: unknown) => error)) as ItemInvalidError;
      expect(message).toMatch(/migrate it$/);
      expect(message).not.toMatch(/\p{Cs}/u);
      expect(JSON.stringify(issues).length).toBeGreaterThan(long.length);
      lengths.push(message.length);
    }
    return Math.max(...lengths) < 5_000;
  },
);

test.each([
  ['zod 3', z3.object({ post: z3.object({ tags: z3.set(z3.string().max(3)) }) })],
  ['valibot', v.object({ post: v.object({ tags: v.set(v.pipe(v.string(), v.maxLength(3))) }) })],
])('the error for a member of a set of %s names the set', async (_, schema) => {
  const { items, transact } = withSchema(schema);
  const put = transact((tx) => items.put(tx, { ...KEY, post: { tags: new Set(['too long']) } }));
  await expect(put).rejects.toThrow('the schema: post.tags (a member): ');
});

test('the error for an item without its key says that a key gets no default', async () => {
  const { items, transact } = withSchema(z.object({ id: id.default('generated') }));
  const argument = { code: 'invalid-argument', argument: 'key.id' };
  const refusal = { ...argument, message: expect.stringContaining('a key gets no default') };
  const insert = (tx: Transaction) => items.insert(tx, {} as never).catch((error) => error);
  expect(await transact(insert)).toMatchObject(refusal);
  await expect(transact((tx) => items.put(tx, {} as never))).rejects.toMatchObject(refusal);
  const plain = transact((tx) => tx.put('items', {}));
  await expect(plain).rejects.toMatchObject({ message: expect.not.stringContaining('default') });
});
