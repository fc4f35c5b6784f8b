import { valueAt } from '../../../../../lib/config/paths.ts';

/** How far a typed key leads into a document. */
export interface Location {
  /** The keys that exist, from the root. */
  readonly found: readonly string[];
  /** The remaining parts of the typed key. */
  readonly missing: readonly string[];
}

/** Follows a key as far as possible. A member `a.b` goes before the member `b` of `a`. */
export function locate(document: unknown, parts: readonly string[]): Location {
  let best: Location = { found: [], missing: parts };
  for (let count = parts.length; count > 0; count--) {
    const key = parts.slice(0, count).join('.');
    const member = valueAt(document, [key]);
    if (member === undefined) continue;
    const { found, missing } = locate(member, parts.slice(count));
    if (missing.length < best.missing.length) best = { found: [key, ...found], missing };
  }
  return best;
}
