/** What a call gets in place of its options when a program passes it on as a callback. */

/** The lowest number that no iteration has passed yet. */
let nextIndex = 0;

/** True for the index of `map` or `Array.from`. Unlike a duration, an index has counted up from 0. */
export function isIndex(value: unknown): boolean {
  if (value === nextIndex) nextIndex += 1;
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) < nextIndex;
}

/** True for the context that Vitest passes to a hook, which is a function with a `signal`. */
export function isHookContext(value: unknown): boolean {
  return typeof value === 'function' && 'signal' in value;
}
