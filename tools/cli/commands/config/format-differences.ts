import type { Difference } from '../../../../lib/config/document.ts';
import { formatPath } from '../../../admin/document/paths.ts';
import { escaped } from '../../../admin/format/text.ts';

/** Returns a line with `-` for each old value, and a line with `+` for each new one. */
export function formatDifferences(differences: readonly Difference[]): string[] {
  return differences.flatMap(({ path, before, after }) => {
    const line = (sign: string, value: unknown) =>
      value === undefined ? [] : [`${sign} ${formatPath(path)}: ${escaped(JSON.stringify(value))}`];
    return [...line('-', before), ...line('+', after)];
  });
}
