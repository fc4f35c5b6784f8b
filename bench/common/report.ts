/** One measured number. */
export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  /** Range of repeated measurements. */
  readonly spread?: string | undefined;
  readonly target?: Target | undefined;
}

/** A limit just beyond the spread of the published figure. Tighten it when the figure improves. */
export interface Target {
  readonly text: string;
  readonly isMet: boolean;
  /** True for times, which depend on the load of the machine. Counts don't. */
  readonly isTimed: boolean;
}

/** Results of one section of a benchmark. */
export interface Findings {
  readonly title: string;
  /** Sentence about the method of measurement. */
  readonly method: string;
  readonly figures: readonly Figure[];
}

export interface Section {
  readonly name: string;
  run(scale: Scale): Promise<Findings>;
}

/** `quick` only checks that everything works: don't quote its figures. */
export type Scale = 'quick' | 'full';

export function atMost(value: number, limit: number): Target {
  return { text: `<= ${limit}`, isMet: value <= limit, isTimed: true };
}

export function atLeast(value: number, limit: number): Target {
  return { text: `>= ${limit}`, isMet: value >= limit, isTimed: true };
}

export function exactly(value: number, expected: number): Target {
  return { text: `= ${expected}`, isMet: value === expected, isTimed: false };
}

export function tableOf(number: number, { title, method, figures }: Findings): string {
  const rows = figures.map(({ name, value, unit, spread = '', target }) => [
    name,
    `${textOf(value)} ${unit}`,
    spread,
    target?.text ?? '',
    target === undefined ? '' : target.isMet ? 'pass' : 'FAIL',
  ]);
  const head = ['', 'measured', 'spread', 'target', ''];
  const widths = head.map((_, column) =>
    Math.max(...[head, ...rows].map((row) => row[column]?.length ?? 0)),
  );
  const line = (row: readonly string[]) =>
    `   ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ')}`.trimEnd();
  return [`${number}. ${title}`, `   ${method}`, '', ...[head, ...rows].map(line), ''].join('\n');
}

/** Formats a value with as many digits as its precision justifies. */
export function textOf(value: number): string {
  return Number.isInteger(value) ? `${value}` : value.toFixed(Math.abs(value) < 10 ? 2 : 1);
}
