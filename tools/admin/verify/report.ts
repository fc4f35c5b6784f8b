import { DOLLARS } from '../../../lib/core/table/prices.ts';
import type { Finding } from './finding.ts';
import type { Cost, Result } from './verify.ts';

type Words = Readonly<Record<Finding['kind'], string>>;

/** What `holdfast verify` prints. */
const WORDS: Words = { holds: 'holds', broken: 'BROKEN', skipped: 'skipped' };
/** What a report says. */
export const VERDICTS: Words = { holds: 'passed', broken: 'FAILED', skipped: 'not shown' };

/** Formats a result as a line for a terminal. */
export function lineOf({ title, finding, tookMs }: Result, words: Words = WORDS): string {
  const time = seconds(tookMs).padStart(7);
  return `${words[finding.kind].padEnd(words.skipped.length + 1)}${time}  ${title}: ${finding.detail}`;
}

/** Formats the cost of a run: an upper bound, as if all units in us-east-1 had been writes. */
export function priceOf({ requests, units }: Cost): string {
  const cents = 100 * units * DOLLARS.writeUnit;
  return `${requests} requests, ${Math.round(units)} units, ${cents.toFixed(2)} cents`;
}

/** Formats a report to keep or to attach to an issue. It names no account. */
export function reportOf(command: string, about: string, results: readonly Result[]): string {
  const rows = results.map(({ title, finding: { kind, detail }, tookMs }) => {
    const text = anonymize(detail).replaceAll('|', '\\|').replaceAll(/\s+/g, ' ');
    return `| ${[title, VERDICTS[kind], text, `${Math.round(tookMs)} ms`].join(' | ')} |\n`;
  });
  const head = '| check | result | detail | time |\n|---|---|---|---|\n';
  return `# Report of \`${command}\`\n\n${about}.\n\n${head}${rows.join('')}`;
}

/** AWS's errors name the caller and the resource, and with them the account and often a person. */
function anonymize(text: string): string {
  return text.replaceAll(/arn:aws[^\s"']*/g, '(an ARN)').replaceAll(/\d{12,}/g, '(a number)');
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
