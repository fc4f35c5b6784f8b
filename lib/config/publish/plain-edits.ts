import { isRecord } from '../../core/util/record.ts';
import { type Path, valueAt, withValue } from '../paths.ts';

/** An entry of the attribute `edited`, which has the replaced values themselves. */
export interface PlainEdit {
  readonly path: Path;
  /** The value before the first edit. Absent if that edit added the key. */
  readonly was?: unknown;
  readonly interim?: readonly unknown[] | undefined;
}

/** Returns the document as it was before its edits. */
export function findOriginal(stored: unknown, edits: readonly PlainEdit[]): unknown {
  let document = stored;
  for (const { path, was } of edits.toReversed()) {
    const [parentPath, key] = [path.slice(0, -1), path.at(-1)];
    const parent = valueAt(document, parentPath);
    if (Array.isArray(parent) && typeof key === 'number') {
      // The list may have been longer.
      document = withValue(document, parentPath, Object.assign([...parent], { [key]: was }));
    } else if (key === undefined || isRecord(parent)) document = withValue(document, path, was);
  }
  // Remove the gaps that appended elements have left.
  const text = JSON.stringify(document, (_, value: unknown) =>
    Array.isArray(value) ? value.filter((element) => element !== undefined) : value,
  );
  return text && JSON.parse(text);
}
