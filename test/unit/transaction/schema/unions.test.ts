/** Defaults that only some members of a union have. */
import { type } from 'arktype';
import { type as type2 } from 'arktype-2';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { KEY, withSchema } from '../../../support/features/schemas.ts';

const id = z.string();
const INVALID = 'item-invalid';
const legacy = z.object({ id });
const current = legacy.extend({ role: z.string(), language: z.string().default('en') });
const owner = { ...KEY, role: 'owner' };

guarantee(
  'a member of a union has its default, although an older member lacks the attribute',
  { without: 'schema-takes-a-fallback-for-a-transform' },
  async (library) => {
    const { items, run, stored } = withSchema(z.union([current, legacy]), undefined, library);
    await run((tx) => items.put(tx, owner));
    return stored()?.language === 'en';
  },
);

const ofZod3 = z3.object({
  id: z3.string(),
  role: z3.string(),
  language: z3.string().default('en'),
});
const ofValibot = v.object({
  id: v.string(),
  role: v.string(),
  language: v.optional(v.string(), 'en'),
});
const ofArkType = { id: 'string', role: "'owner'", language: "string = 'en'" } as const;

test.each([
  ['a union of zod 3', ofZod3.or(z3.object({ id: z3.string() }))],
  ['a union of valibot', v.union([ofValibot, v.object({ id: v.string() })])],
  ['a union of ArkType 2', type2(ofArkType).or({ id: 'string', role: "'guest'" })],
  ['a union of ArkType 3', type(ofArkType).or({ id: 'string', role: "'guest'" })],
  ['a union with several', current.extend({ n: z.int().default(0) }).or(legacy)],
  ['lowercase text', current.extend({ language: z.coerce.string().toLowerCase().default('en') })],
])('a read shows and an update stores the default of %s', async (_, schema) => {
  const { items, transact, stored } = withSchema(schema, { ...owner, ofNewerDeploy: true });
  expect(await transact((tx) => items.get(tx, KEY))).toMatchObject({ language: 'en' });
  await transact((tx) => items.update(tx, KEY, { set: { role: 'owner' } }));
  expect(stored()).toMatchObject({ language: 'en' });
});

test('the members of a list and of a record get the defaults of a union', async () => {
  const member = z.union([current, legacy]);
  const schema = z.object({ id, list: z.array(member), record: z.record(z.string(), member) });
  const { items, transact, stored } = withSchema(schema);
  await transact((tx) => items.put(tx, { ...KEY, list: [KEY, owner], record: { owner } }));
  const filled = { ...owner, language: 'en' };
  expect(stored()).toEqual({ ...KEY, list: [KEY, filled], record: { owner: filled } });
});

const withTitle = (item: { role: string }) => ({ ...item, title: `The ${item.role}` });

guarantee(
  'a derived attribute is refused beside the default of a member of a union',
  { without: 'schema-probes-a-union-once' },
  async (library) => {
    const members = [current.transform(withTitle), current.extend({ title: z.string() }), legacy];
    const { items, run } = withSchema(z.union(members), undefined, library);
    return (await run((tx) => items.put(tx, owner))) === INVALID;
  },
);

guarantee(
  'an attribute that a strict member of a union derives is refused',
  { without: 'schema-trusts-a-strict-member' },
  async (library) => {
    const plain = legacy.extend({ role: z.string() });
    const schema = z.union([plain.strict().transform(withTitle), plain]);
    const { items, run } = withSchema(schema, undefined, library);
    return (await run((tx) => items.put(tx, owner))) === INVALID;
  },
);

const options = z.object({ priority: z.int().default(1) });
const queued = z.object({
  id,
  state: z.literal('queued'),
  attempts: z.int().default(0),
  options: options.optional(),
});
const done = z.object({ id, state: z.literal('done') });
const job = z.discriminatedUnion('state', [queued, done]);

guarantee(
  'a put may keep the defaults that a read through another schema has shown',
  { without: 'schema-refuses-shown-defaults' },
  async (library) => {
    const { items, tableOf, run } = withSchema(queued, { state: 'queued', options: {} }, library);
    const finish = async (tx: Transaction) =>
      tableOf(done).put(tx, { ...(await items.get(tx, KEY)), ...KEY, state: 'done' });
    return (await run(finish)) === undefined;
  },
);

guarantee(
  'a put may keep the defaults that an earlier transaction has read',
  { without: 'schema-refuses-defaults-of-stored-items' },
  async (library) => {
    const { items, run } = withSchema(job, { state: 'queued' }, library);
    const shown = (await run((tx) => items.get(tx, KEY))) as object;
    return (await run((tx) => items.put(tx, { ...shown, ...KEY, state: 'done' }))) === undefined;
  },
);

test('a put may keep a default that a read has shown after a write', async () => {
  const { items, transact, stored } = withSchema(job);
  await transact(async (tx) => {
    await items.insert(tx, { ...KEY, state: 'queued' });
    items.put(tx, { ...(await items.get(tx, KEY)), ...KEY, state: 'done' });
  });
  expect(stored()).toEqual({ ...KEY, state: 'done', attempts: 0 });
});

test('a put may not give such an attribute another value', async () => {
  const { items, run } = withSchema(job, { state: 'queued' });
  const finish = async (tx: Transaction) =>
    items.put(tx, { ...(await items.get(tx, KEY)), ...KEY, state: 'done', attempts: 1 });
  expect(await run(finish)).toBe(INVALID);
});

guarantee(
  'a new attribute beside a default does not count as stored once a read has shown it',
  { without: 'schema-takes-written-values-for-defaults' },
  async (library) => {
    const { items, run } = withSchema(job, undefined, library);
    const ending = await run((tx) => {
      items.put(tx, { ...KEY, state: 'queued', options: { isAdmin: true } });
      return items.get(tx, KEY);
    });
    return ending === INVALID;
  },
);
