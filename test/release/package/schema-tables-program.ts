/**
 * A user's program with tables that have a schema, which is compiled and never run. The compiler
 * fails if it accepts a line that is marked as a mistake.
 */
import { type } from 'arktype';
import { isHoldfastError } from 'holdfast';
import {
  type StandardSchema,
  type Transaction,
  type TypedTable,
  typedTable,
} from 'holdfast/transaction';
import * as v from 'valibot';
import { z } from 'zod';

declare const tx: Transaction;
const name = process.env.DATA_TABLE;
const id = z.string();
const key = { id: 'a' };

export const ofZod = typedTable(name, {
  schema: z.object({ id, title: z.string(), credits: z.number().default(100) }),
}).keyedBy('id');
export const ofValibot = typedTable(name, {
  schema: v.object({ id: v.string(), title: v.string(), credits: v.optional(v.number(), 100) }),
}).keyedBy('id');
export const ofArkType = typedTable(name, {
  schema: type({ id: 'string', title: 'string', credits: 'number = 100' }),
}).keyedBy('id');

export async function readsHaveTheOutput(): Promise<{ credits: number }[]> {
  const items = [await ofZod.get(tx, key), await ofValibot.get(tx, key)];
  return [...items, await ofArkType.get(tx, key)].filter((item) => item !== undefined);
}

export function writesTakeTheInput(): void {
  ofZod.put(tx, { ...key, title: '' });
  ofValibot.put(tx, { ...key, title: '' });
  ofArkType.put(tx, { ...key, title: '' });
  ofZod.update(tx, key, { add: { credits: 1 }, remove: ['credits'] });
  ofValibot.update(tx, key, { add: { credits: 1 }, remove: ['credits'] });
  ofArkType.update(tx, key, { add: { credits: 1 }, remove: ['credits'] });
  // @ts-expect-error
  ofZod.put(tx, key);
  // @ts-expect-error
  ofValibot.update(tx, key, { remove: ['title'] });
  // @ts-expect-error
  ofArkType.update(tx, key, { add: { cerdits: 1 } });
}

export function datesDoNotCompile(): void {
  // @ts-expect-error
  typedTable(name, { schema: z.object({ id, at: z.date().nullish() }) }).keyedBy('id');
  // @ts-expect-error
  typedTable(name, { schema: z.object({ id, at: z.coerce.date() }) }).keyedBy('id');
  // @ts-expect-error
  typedTable(name, { schema: z.object({ id, at: z.date().transform(String) }) }).keyedBy('id');
  const log = z.array(z.object({ at: z.date(), details: z.any() }));
  // @ts-expect-error
  typedTable(name, { schema: z.object({ id, log }) }).keyedBy('id');
  // @ts-expect-error
  typedTable(name, { schema: v.object({ id: v.string(), at: v.date() }) }).keyedBy('id');
  // @ts-expect-error
  typedTable(name, { schema: type({ id: 'string', at: 'Date' }) }).keyedBy('id');
}

export function otherValuesCompile(): void {
  const schema = z.looseObject({
    id: id.brand('Id'),
    anything: z.any(),
    json: z.json(),
    at: z.iso.datetime(),
    tags: z.set(z.string()),
    bytes: z.instanceof(Uint8Array),
    counts: z.record(z.string(), z.bigint()),
  });
  typedTable(name, { schema }).keyedBy('id');
}

interface User {
  id: string;
  credits: number;
}

export function anInterfaceStillTypesTheWrites(): void {
  const schema = z.object({ id, credits: z.number().default(100) });
  typedTable<User>(name, { schema })
    .keyedBy('id')
    .put(tx, { ...key, credits: 1 });
  const users = typedTable(name, { schema: schema as z.ZodType<User> }).keyedBy('id');
  users.put(tx, { ...key, credits: 1 });
  // @ts-expect-error
  users.put(tx, { ...key, cerdits: 1 });
  // @ts-expect-error
  users.update(tx, key, { set: { credits: 'many' } });
}

export const byId = <Item extends { id: string }>(schema: StandardSchema<Item>) =>
  typedTable(name, { schema }).keyedBy('id');
export const forHelpers: TypedTable<{ id: string; title: string; credits: number }, 'id'> = ofZod;
export const pathsOf = (error: unknown) =>
  isHoldfastError(error, 'item-invalid') ? error.issues.map(({ path }) => path) : [];
