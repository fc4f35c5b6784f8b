import { type Difference, differencesOf } from '../../../lib/config/document.ts';
import { keysOf, type Path, valueAt } from '../../../lib/config/paths.ts';
import { isRecord } from '../../../lib/core/util/record.ts';

/** An object whose keys have another order. Readers see that, as in routes of which the first wins. */
interface Reordering {
  readonly kind: 'reordered';
  readonly path: Path;
  /** The keys that both objects have, in the old order. */
  readonly before: readonly string[];
  readonly after: readonly string[];
}

export type Change = Difference | Reordering;

/** Lists all that readers can tell apart in two documents: values, and the order of keys. */
export function findChanges(before: unknown, after: unknown): readonly Change[] {
  return [...differencesOf(before, after), ...findReorderings(before, after)];
}

/** Finds what a comparison of values misses. A key that is only added or removed moves no other. */
function findReorderings(old: unknown, now: unknown, path: Path = []): Reordering[] {
  const areObjects = isRecord(old) && isRecord(now);
  if (!areObjects && !(Array.isArray(old) && Array.isArray(now))) return [];
  const before = keysOf(old).filter((key) => valueAt(now, [key]) !== undefined);
  const after = keysOf(now).filter((key) => valueAt(old, [key]) !== undefined);
  const inner = before.flatMap((key) =>
    findReorderings(valueAt(old, [key]), valueAt(now, [key]), [
      ...path,
      areObjects ? key : Number(key),
    ]),
  );
  const isMoved = before.some((key, index) => key !== after[index]);
  return isMoved ? [{ kind: 'reordered', path, before, after }, ...inner] : inner;
}
