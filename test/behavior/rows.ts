/** The text of a record, and the differences between two records. */

/** What one call has done in one situation. */
export interface Row {
  readonly call: string;
  readonly situation: string;
  readonly outcome: string;
  readonly time: string;
  readonly requests: string;
  /** What else happened, and the codes of warnings. */
  readonly notes: string;
  /** What it has returned, without times and ids. */
  readonly value: string;
}

/** A row that two records disagree on. One of them may lack it. */
export interface Difference extends Pick<Row, 'call' | 'situation'> {
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

export const RECORD_PATH = 'test/behavior/record.txt';

const HEADER = `# What each call does in each situation. \`npm run record\` writes this file.
# Times count from the start of the call. Requests are those of the calling process, until a second
# after the end. situations.ts explains the situations. A call with a colon is in nested-calls.ts or
# experienced.ts. Notes say how often the call's function ran, and how and when close(), the handler,
# or a rival in another process ended.
#
# call | situation | outcome | time | requests | notes and warnings | value
`;

/** Rounds to a round trip below 0.1 s, to a tenth of a second below 10 s, and then to a second. */
export function formatTime(ms: number): string {
  const stepMs = ms < 100 ? 10 : ms < 10_000 ? 100 : 1_000;
  return `${(Math.round(ms / stepMs) * stepMs) / 1_000} s`;
}

/** Widths are fixed, so that a longer value changes only its own line. */
function formatRow({ call, situation, outcome, time, requests, notes, value }: Row): string {
  const result = [outcome.padEnd(18), time.padStart(6), requests.padStart(3), notes];
  if (value !== '') result.push(value);
  return [call, situation.padEnd(34), ...result].join(' | ').trimEnd();
}

export function formatRecord(rows: readonly Row[]): string {
  const lines = rows.map((row, index) => {
    const gap = row.call === rows[index - 1]?.call ? '' : '\n';
    return `${gap}${formatRow(row)}\n`;
  });
  return HEADER + lines.join('');
}

export function parseRecord(text: string): Row[] {
  const lines = text.split('\n').filter((line) => line.trim() !== '' && !line.startsWith('#'));
  return lines.map((line) => {
    const cells = line.split('|').map((cell) => cell.trim());
    const [call = '', situation = '', outcome = '', time = '', requests = '', notes = ''] = cells;
    return { call, situation, outcome, time, requests, notes, value: cells[6] ?? '' };
  });
}

export function keyOf({ call, situation }: Pick<Row, 'call' | 'situation'>): string {
  return `${call} | ${situation}`;
}

export function compare(before: readonly Row[], after: readonly Row[]): Difference[] {
  const index = (rows: readonly Row[]) => new Map(rows.map((row) => [keyOf(row), row]));
  const [old, current] = [index(before), index(after)];
  return [...index([...after, ...before])].flatMap(([key, { call, situation }]) => {
    const [was, is] = [old.get(key), current.get(key)];
    const isSame = was !== undefined && is !== undefined && formatRow(was) === formatRow(is);
    return isSame ? [] : [{ call, situation, before: was, after: is }];
  });
}

/** Prints each difference as a diff would. */
export function formatDifferences(differences: readonly Difference[]): string {
  const line = (sign: string, row?: Row) => (row ? `${sign} ${formatRow(row)}\n` : '');
  return differences.map(({ before, after }) => line('-', before) + line('+', after)).join('');
}

/** Prints the released rows that have changed or gone. New rows are no change. */
export function formatChanged(released: readonly Row[], rows: readonly Row[]): string {
  return formatDifferences(compare(released, rows).filter(({ before }) => before !== undefined));
}
