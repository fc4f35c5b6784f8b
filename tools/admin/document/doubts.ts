import { type Path, valueAt } from '../../../lib/config/paths.ts';
import { typeChangeOf } from './types.ts';

/** A place where a file may not say what its author means. The stored document decides. */
export type Doubt = {
  readonly path: Path;
  /** Names the line, and says what to write instead. */
  explain(): string;
} & ({ readonly kind: 'invisible-key' } | { readonly kind: 'type'; readonly value: unknown });

/**
 * Returns the reason to refuse a file: a doubtful value has another type than the stored one, or a
 * new key only looks like what it was meant to be.
 */
export function findMisreading(
  file: { readonly value: unknown; readonly doubts: readonly Doubt[] },
  stored: unknown,
): string | undefined {
  for (const doubt of file.doubts) {
    const { path, explain } = doubt;
    const before = findCounterpart(stored, path);
    if (doubt.kind === 'invisible-key') {
      if (before === undefined) return explain();
      continue;
    }
    // A duplicate key or a merge may have replaced the doubtful value.
    if (before === undefined || before === null || valueAt(file.value, path) !== doubt.value)
      continue;
    const change = typeChangeOf({ kind: 'changed', path, before, after: doubt.value });
    if (change !== undefined) return `${explain()}. The stored value is ${change.before}`;
  }
  return undefined;
}

/** Returns the stored value at a path. For a new element of a list, the last one shows the type. */
function findCounterpart(stored: unknown, path: Path): unknown {
  let value = stored;
  for (const key of path) {
    const last = Array.isArray(value) ? value.length - 1 : Infinity;
    value = valueAt(value, [typeof key === 'number' ? Math.min(key, last) : key]);
  }
  return value;
}
