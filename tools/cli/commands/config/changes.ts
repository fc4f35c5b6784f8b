import { formatPath } from '../../../admin/document/paths.ts';
import type { Change } from '../../../admin/document/reorderings.ts';
import { escaped } from '../../../admin/format/text.ts';

/** Returns a line with `-` for each old value, and a line with `+` for each new one. */
export function formatChanges(changes: readonly Change[]): string[] {
  return changes.flatMap(({ kind, path, before, after }) => {
    const place = kind === 'reordered' ? `order of keys in ${formatPath(path)}` : formatPath(path);
    const line = (sign: string, value: unknown) =>
      value === undefined ? [] : [`${sign} ${place}: ${escaped(JSON.stringify(value))}`];
    return [...line('-', before), ...line('+', after)];
  });
}
