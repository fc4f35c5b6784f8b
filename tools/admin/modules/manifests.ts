import { readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/** A package.json. */
export interface Manifest {
  readonly path: string;
  readonly text: string;
  /** `undefined` if the text is not JSON. */
  readonly fields:
    | { readonly type?: unknown; readonly holdfast?: { readonly schemas?: unknown } }
    | undefined;
}

/** Reads the package.json of a folder, and of each folder above it, the nearest first. */
export function* readManifests(start: string): Generator<Manifest> {
  // The working directory may have been deleted.
  const folder = attempt(() => resolve(start));
  if (folder === undefined) return;
  const path = join(folder, 'package.json');
  // Reading a named pipe would never end.
  const text = attempt(() => (statSync(path).isFile() ? readFileSync(path, 'utf8') : undefined));
  // `trim` also removes a byte order mark, which npm accepts.
  if (text !== undefined) yield { path, text, fields: attempt(() => JSON.parse(text.trim())) };
  if (dirname(folder) !== folder) yield* readManifests(dirname(folder));
}

/** An unreadable folder or file must not affect a project that names no schemas. */
function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
