/**
 * A test can't execute prose, so it pins the prose that its scenario plays. Any change of a pinned
 * passage, except where its lines break, fails the test and asks to review the scenario.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';

const BLOCK = /^ *```(\w*).*\n[\s\S]*?^ *```$/gm;
const PROGRAM_LANGUAGE = /^([jt]s|(java|type)script)$/;
/** In the pin of a message, this stands for one word that differs between runs, such as an id. */
const ANY_WORD = '{*}';

interface Pin {
  /** Tells the reader of a failure where the passage stands. */
  readonly name: string;
  readonly pinned: string;
}

export interface PagePassage extends Pin {
  readonly kind: 'page';
  /** Returns today's Markdown. */
  read(): string;
}

export interface MessagePassage extends Pin {
  readonly kind: 'message';
}

export type Passage = PagePassage | MessagePassage;

/** The text no longer is what the scenario was written for, so its outcome would mean nothing. */
export class PassageChanged extends Error {
  override readonly name = 'PassageChanged';
}

/** Pins `<page>#<heading>` with its subsections, or a whole page. */
export function section(place: string, pinned: string): PagePassage {
  return { kind: 'page', name: place, pinned, read: () => readSection(place) };
}

/** Pins a section or a page up to its first subsection. */
export function introduction(place: string, pinned: string): PagePassage {
  const read = (): string => {
    const text = readSection(place);
    return text.slice(0, findHeadings(text)[0]?.start);
  };
  return { kind: 'page', name: place, pinned, read };
}

/** Pins the only row in the tables of a section or a page whose first cell contains `key`. */
export function row(place: string, key: string, pinned: string): PagePassage {
  const read = (): string => {
    const rows = readSection(place)
      .split('\n')
      .filter((line) => /^ *\|([^|]*)/.exec(line)?.[1]?.includes(key));
    if (rows.length === 1) return rows.join('');
    throw new PassageChanged(`${place} has ${rows.length} rows for ${key}. Review the scenario.`);
  };
  return { kind: 'page', name: `${place}, row ${key}`, pinned, read };
}

/** Pins what an error, a warning, or a command says. `{*}` stands for a word that varies. */
export function message(name: string, pinned: string): MessagePassage {
  return { kind: 'message', name, pinned };
}

/** Throws unless each passage is as pinned. Call it before the scenario, which then can't mislead. */
export function expectUnchanged(...passages: readonly PagePassage[]): void {
  const reports = passages.flatMap(({ name, pinned, read }) => {
    const current = abbreviatePrograms(read());
    const index = findDifference(pinned, current, (expected, word) => expected === word);
    return index === undefined ? [] : describeChange({ name, pinned }, current, index);
  });
  if (reports.length > 0) throw new PassageChanged(reports.join('\n\n'));
}

/** Throws unless the whole of `current` is the pinned message. */
export function expectMessage(passage: MessagePassage, current: string): void {
  const index = findDifference(passage.pinned, current, (expected, word) => {
    const parts = expected.split(ANY_WORD).map((part) => part.replace(/\W/g, '\\$&'));
    return new RegExp(`^${parts.join('.+')}$`).test(word);
  });
  if (index !== undefined) throw new PassageChanged(describeChange(passage, current, index));
}

function readSection(place: string): string {
  const [path = '', title] = place.split('#');
  const page = readFileSync(path, 'utf8');
  if (title === undefined) return page;
  const headings = findHeadings(page);
  const found = headings.filter((heading) => heading.title === title);
  const [own] = found;
  if (own === undefined || found.length > 1) {
    throw new PassageChanged(
      `${path} has ${found.length} sections "${title}". Review the scenario.`,
    );
  }
  const next = headings.find(({ start, level }) => start > own.start && level <= own.level);
  return page.slice(own.end, next?.start);
}

function findHeadings(
  text: string,
): { title: string; level: number; start: number; end: number }[] {
  // A comment in a block of shell can look like a heading.
  const prose = text.replace(BLOCK, (block) => ' '.repeat(block.length));
  return Array.from(prose.matchAll(/^(##+) (.*)/gm), (match) => {
    const [line, marks = '', title = ''] = match;
    return { title, level: marks.length, start: match.index, end: match.index + line.length };
  });
}

/**
 * Programs are long, and are executed from the page, so a pin has only their checksums. That still
 * notices advice in a comment, and a change in a program that this scenario doesn't execute.
 */
function abbreviatePrograms(text: string): string {
  return text.replace(BLOCK, (block, language: string) => {
    if (!PROGRAM_LANGUAGE.test(language)) return block;
    const checksum = createHash('sha256').update(wordsOf(block).join(' ')).digest('hex');
    return `[program ${checksum.slice(0, 8)}]`;
  });
}

function wordsOf(text: string): string[] {
  // Each line of a callout begins with `>`, so those marks move with the line breaks.
  return text.replace(/^ *>(?= |$)/gm, '').match(/\S+/g) ?? [];
}

/** Returns the index of the first word that differs. */
function findDifference(
  pinned: string,
  current: string,
  matches: (expected: string, word: string) => boolean,
): number | undefined {
  const [expected, words] = [wordsOf(pinned), wordsOf(current)];
  const index = expected.findIndex((each, at) => !matches(each, words[at] ?? ''));
  if (index >= 0) return index;
  return words.length > expected.length ? expected.length : undefined;
}

function describeChange({ name, pinned }: Pin, current: string, index: number): string {
  const excerpt = (text: string): string =>
    wordsOf(text)
      .slice(Math.max(0, index - 5), index + 12)
      .join(' ');
  return [
    `${name} has changed. Review the scenario: it must take the steps of the new text, and no others.`,
    `  pinned: ${excerpt(pinned)}`,
    `  now:    ${excerpt(current)}`,
    'Then pin this:',
    `\`\n${current.trim().replace(/\\|`|\$\{/g, '\\$&')}\n\``,
  ].join('\n');
}
