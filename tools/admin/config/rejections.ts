import type { Holdfast } from '../../../lib/api/holdfast.ts';
import { config, type ReaderReport } from '../../../lib/config/index.ts';
import { escaped, listSome, printable } from '../format/text.ts';

/** A whole fleet usually rejects a version for the same reason. */
const NAMED_MAX = 3;

/** Returns the reports of the processes whose schema rejects a version. Costs one query. */
export async function readRejections(
  holdfast: Holdfast,
  name: string,
): Promise<readonly ReaderReport[]> {
  const readers = await config(holdfast, name).readers();
  return readers.filter(({ state }) => state === 'rejected');
}

/** Returns a line for each rejected version, with the processes and what their schemas found. */
export function describeRejections(name: string, reports: readonly ReaderReport[]): string[] {
  const byVersion = [...Map.groupBy(reports, ({ version }) => version)].sort(([a], [b]) => b - a);
  return byVersion.map(([version, about]) => {
    const labels = about.map(({ label }) => printable(label)).sort();
    const readers = listSome(labels, NAMED_MAX, ' and');
    const issues = escaped([...new Set(about.flatMap((report) => report.issues))].join('; '));
    return `Version ${version} of ${printable(name)} is rejected by ${readers}: ${issues}`;
  });
}
