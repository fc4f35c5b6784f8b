/** Recognizes the notations of other tools. Each can also be meant as typed, so nothing here refuses. */
import { formatPath } from '../../../../admin/document/paths.ts';
import type { Location } from './locate.ts';

/** Follows a key into the settings, and returns the value at which it has stopped. */
type Find = (parts: readonly string[]) => Location & { readonly reached: unknown };

/** Names the right spelling if a missing key is an existing one as `a[0]`, `/a/b`, or `a:b`. */
export function adviseOnNotation(find: Find, typed: Location): string | undefined {
  const pieces = typed.missing.flatMap((part) => part.split(/[[\]/:]/)).filter(Boolean);
  if (pieces.length === 0) return undefined;
  const { found, missing, reached } = find([...typed.found, ...pieces]);
  if (found.length <= typed.found.length) return undefined;
  if (missing.length === 0) return `For the existing setting, write ${formatPath(found)}`;
  if (!/\[\d+\]/.test(typed.missing[0] ?? '')) return undefined;
  return Array.isArray(reached)
    ? `To change the length of ${formatPath(found)}, set the whole array with --set-json`
    : `Write an index after a dot, as in ${formatPath([...found, ...missing])}`;
}

/** Names an existing setting that a value has swallowed, as in Helm's `a=1,b=2`. */
export function adviseOnComma(find: Find, text: string): string | undefined {
  for (const [, key = ''] of text.matchAll(/, ?([^,=]+)=/g)) {
    const { found, missing } = find(key.split('.'));
    if (missing.length > 0) continue;
    return `To change ${formatPath(found)} too, separate the settings with a space, not a comma`;
  }
  return undefined;
}
