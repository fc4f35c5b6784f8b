import { isDeepStrictEqual } from 'node:util';
import { keysOf, type Path, valueAt, withValue } from '../../../lib/config/paths.ts';
import { isPlainObject } from '../../../lib/core/table/value.ts';
import type { Validator } from './validator.ts';

/** A default comes from the schema's output, so a transform would convert it a second time. */
export async function canStoreDefault(
  validator: Validator,
  document: unknown,
  { path, value }: { readonly path: Path; readonly value: unknown },
): Promise<boolean> {
  const again = await validator.validate(withValue(document, path, value));
  return again.issues === undefined && isDeepStrictEqual(valueAt(again.value, path), value);
}

/** The output for the old document hides a default behind a transform, or inside a new object. */
export async function mayReplaceDefault(
  validator: Validator,
  { after, output }: { readonly after: unknown; readonly output: unknown },
  path: Path,
): Promise<boolean> {
  const without = await validator.validate(withValue(after, path, undefined));
  if (without.issues !== undefined) return false;
  return !isPlainObject(valueAt(output, path)) || keysOf(valueAt(without.value, path)).length > 0;
}
