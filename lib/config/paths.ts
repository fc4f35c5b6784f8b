/** Keys and list indexes, from the root of a document. */
export type Path = readonly (string | number)[];

/** Returns the keys of an object or the indexes of an array, and none for any other value. */
export function keysOf(value: unknown): readonly string[] {
  return typeof value === 'object' && value !== null ? Object.keys(value) : [];
}

/** Returns the value at a path. `constructor` and the `length` of an array are no values. */
export function valueAt(document: unknown, path: Path): unknown {
  let value = document;
  for (const key of path) {
    if (typeof value !== 'object' || value === null) return undefined;
    if (!Object.prototype.propertyIsEnumerable.call(value, key)) return undefined;
    value = Reflect.get(value, key);
  }
  return value;
}

/** Copies a document with another value at a path. `undefined` removes the key of an object. */
export function withValue(document: unknown, [key, ...rest]: Path, value: unknown): unknown {
  if (key === undefined) return value;
  const member = withValue(valueAt(document, [key]), rest, value);
  if (Array.isArray(document)) return document.with(Number(key), member);
  // A computed key creates a member, even if its name is `__proto__`.
  const copy: Record<string, unknown> = { ...(document as object), [key]: member };
  if (member === undefined) delete copy[key];
  return copy;
}

/** True if a path is the same as another, or leads through it. */
export function isWithin(path: Path, outer: Path): boolean {
  return outer.every((key, index) => key === path[index]);
}
