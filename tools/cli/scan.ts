import type { Holdfast } from '../../lib/api/holdfast.ts';
import { runtimeOf } from '../../lib/runtime/runtime.ts';
import { type InspectOptions, inspect } from '../admin/inspect.ts';
import { findNamespaces } from '../admin/namespaces.ts';
import type { Overview } from '../admin/overview.ts';
import { describeProgress, printable } from '../admin/text.ts';
import { describeWhereabouts } from '../admin/wording.ts';

const CLEAR_LINE = '\r\u001b[K';

/** Scans the table. On a terminal, a scan of several pages shows its progress on standard error. */
export async function scan(holdfast: Holdfast, options: InspectOptions = {}): Promise<Overview> {
  if (process.stderr.isTTY !== true) return inspect(holdfast, options);
  try {
    return await inspect(holdfast, {
      ...options,
      onProgress: (progress) => process.stderr.write(CLEAR_LINE + describeProgress(progress)),
    });
  } finally {
    process.stderr.write(CLEAR_LINE);
  }
}

/** For a sentence which says that something was not found. */
export function describePlace(holdfast: Holdfast): string {
  const { table, namespace } = runtimeOf(holdfast).client;
  return `in namespace ${printable(namespace)} of table ${printable(table)}`;
}

/** A line to append to an empty listing. Scans only once, however long `--watch` runs. */
export async function explainEmpty(holdfast: Holdfast): Promise<string> {
  const known = runtimeOf(holdfast).shared('whereabouts', (): { text?: string } => ({}));
  known.text ??= describeWhereabouts(await findNamespaces(holdfast));
  return `\n${known.text}`;
}

/** Lines to append to a listing, for the rows that it had to leave out. */
export function damageReport(keys: readonly string[]): string {
  return keys.map((key) => `\nThis row is damaged: ${printable(key)}`).join('');
}
