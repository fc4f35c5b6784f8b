/** Version of the package. A test compares it with the manifest. */
export const VERSION = '1.0.0-rc.26';

/**
 * Returns a value that all copies of this version in a process share. Frameworks such as Next.js
 * bundle each route with a copy of its own, and programs keep one instance for all of them.
 */
export function sharedByCopies<Value>(name: string, create: () => Value): Value {
  const key = Symbol.for(`holdfast ${VERSION} ${name}`);
  const values = globalThis as unknown as Record<symbol, Value | undefined>;
  values[key] ??= create();
  return values[key];
}
