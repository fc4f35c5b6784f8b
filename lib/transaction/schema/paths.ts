import type { SchemaIssue } from '../../core/util/standard-schema.ts';

/** The names and list positions that lead from an item to one of its values. */
export type Path = readonly PropertyKey[];

export function pathOf({ path = [] }: SchemaIssue): Path {
  return Array.from(path, (part) => (typeof part === 'object' ? part.key : part));
}

/** Ignores inherited members, because an attribute may have a name such as `constructor`. */
export function memberOf<Member>(
  outer: Readonly<Record<PropertyKey, Member>> | undefined,
  name: PropertyKey,
): Member | undefined {
  return Object.hasOwn(Object(outer), name) ? outer?.[name] : undefined;
}

export function valueAt(item: unknown, path: Path): unknown {
  return path.reduce((outer, name) => memberOf(Object(outer), name), item);
}

/** Changes `item`. The map or list that gets the value must exist. */
export function setAt(item: object, path: Path, value: unknown): void {
  Object(valueAt(item, path.slice(0, -1)))[path.at(-1) as PropertyKey] = value;
}
