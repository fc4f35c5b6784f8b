/** Words the errors of a schema's check: where, why, and what to do, without the item's values. */
import type { ItemAddress } from '../../core/table/engine.ts';
import type { SchemaIssue, StandardSchema } from '../../core/util/standard-schema.ts';
import type { Change, ItemRow } from '../rows.ts';
import { ItemInvalidError } from './item-invalid.ts';
import { type Path, pathOf, valueAt } from './paths.ts';

/** An item under check, with its name in errors, such as `the stored item`. */
export interface Subject {
  readonly address: ItemAddress;
  readonly name: string;
}

/** What libraries add to an issue. */
interface LibraryIssue extends SchemaIssue {
  readonly code?: unknown;
  readonly expected?: unknown;
  readonly received?: unknown;
  readonly type?: unknown;
}

const SHOWN_MAX = 5;
const ADVICE = 'Correct the write or the schema, or read the item with tx.get() and migrate it';

export function subjectOf({ address, seen }: ItemRow, change: Change | undefined): Subject {
  if (change?.kind === 'update' && seen?.item === undefined)
    return { address, name: 'the item that an update would create' };
  return { address, name: change ? 'the written item' : 'the stored item' };
}

/** Makes the error for the issues that a schema has found in `item`. */
export function misfit(
  { address, name }: Subject,
  schema: StandardSchema,
  found: readonly SchemaIssue[],
  item: object,
): ItemInvalidError {
  const lines = Array.from(found, (issue) => {
    const path = pathOf(issue);
    const why = reasonOf(issue, schema) ?? "see the error's `issues`";
    return `${textOf(path)}${valueAt(item, path) === undefined ? ' (missing)' : ''}: ${why}`;
  });
  // Copies, because a library's issue and each part of its path can refer to the whole item.
  const issues = Array.from(found, (issue) => ({ message: issue.message, path: pathOf(issue) }));
  const statement = `${name} doesn't fit the schema: ${listOf(lines)}. ${ADVICE}`;
  return new ItemInvalidError(address, statement, issues);
}

/** Refuses an item that the schema accepts, if there are any `places`. @throws `item-invalid` */
export function refuseAny(
  address: ItemAddress,
  places: readonly { readonly path: Path }[],
  message: string,
  advice: string,
): void {
  if (places.length === 0) return;
  const where = listOf(places.map(({ path }) => textOf(path)));
  const issues = places.map(({ path }) => ({ message, path }));
  throw new ItemInvalidError(address, `${message}: ${where}. ${advice}`, issues);
}

/** Returns only a text that comes from the schema. Other messages may quote the item. */
function reasonOf(issue: LibraryIssue, schema: StandardSchema): string | undefined {
  const { vendor } = schema['~standard'];
  // An issue without a path has the text of an exception. zod 3 quotes the value for an enum.
  if (vendor === 'zod' && issue.path && issue.code !== 'invalid_enum_value') return issue.message;
  if (vendor === 'valibot' && issue.received && !issue.message.includes(`${issue.received}`))
    return issue.message;
  const rule = ['valibot', 'arktype'].includes(vendor) && (issue.expected ?? issue.type);
  return typeof rule === 'string' ? `expected ${rule}` : undefined;
}

function textOf(path: Path): string {
  return path.map(String).join('.') || 'the item as a whole';
}

function listOf(lines: readonly string[]): string {
  return lines.slice(0, SHOWN_MAX).join('; ') + (lines.length > SHOWN_MAX ? '; and more' : '');
}
