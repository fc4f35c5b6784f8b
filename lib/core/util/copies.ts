/** Version of the package. A test compares it with the manifest. */
export const VERSION = '1.0.0-rc.28';

/**
 * Returns a value that is shared by all copies of this version of the package in one process.
 * Frameworks such as Next.js bundle each route with its own copy of the package, while the
 * application keeps one `Holdfast` instance for all routes. Module-level state would differ between
 * the routes.
 */
export function sharedByCopies<Value>(name: string, create: () => Value): Value {
  const key = Symbol.for(`holdfast ${VERSION} ${name}`);
  const values = globalThis as unknown as Record<symbol, Value | undefined>;
  values[key] ??= create();
  return values[key];
}
