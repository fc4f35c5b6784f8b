/** Says whether a run has shown enough to release 1.0. */
import type { Finding } from '../admin/verify/finding.ts';
import type { Result } from '../admin/verify/verify.ts';

/**
 * A sound account may be unable to show these: DynamoDB need not throttle a short burst, and its
 * rate need not fit our model. Lambda need not reuse an environment. Logs are saved only after a
 * failure.
 */
const OPTIONAL: readonly string[] = ['Throttling', 'Reservation', 'Clocks', 'Logs'];

export function titlesOf(results: readonly Result[], kind: Finding['kind']): string[] {
  return results.filter(({ finding }) => finding.kind === kind).map(({ title }) => title);
}

/** Lists the checks that 1.0 needs, and that have shown nothing. */
export function listUnshown(results: readonly Result[]): string[] {
  return titlesOf(results, 'skipped').filter((title) => !OPTIONAL.includes(title));
}

export function summarize(
  results: readonly Result[],
  { isEmulated }: { readonly isEmulated: boolean },
): string {
  const count = (kind: Finding['kind']) => titlesOf(results, kind).length;
  const counts = `${count('holds')} passed, ${count('broken')} failed, ${count('skipped')} not shown`;
  const [failed, unshown] = [titlesOf(results, 'broken'), listUnshown(results)];
  const reasons: string[] = [];
  if (isEmulated) reasons.push('It ran on an emulator');
  if (failed.length > 0) reasons.push(`Failed: ${failed.join(', ')}`);
  if (unshown.length > 0) reasons.push(`Needed, but not shown: ${unshown.join(', ')}`);
  const verdict = reasons.length === 0 ? 'suffices' : 'does not suffice';
  return [counts, `This run ${verdict} for 1.0`, ...reasons].join('. ');
}
