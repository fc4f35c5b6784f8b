import { readFileSync } from 'node:fs';

const BLOCK = /^ *```.*\n[\s\S]*?^ *```$/gm;

interface Heading {
  readonly title: string;
  readonly level: number;
  readonly start: number;
  readonly end: number;
}

/** Returns the Markdown of `<page>#<heading>` with its subsections, or of a whole page. */
export function readSection(place: string): string {
  const [path = '', title] = place.split('#');
  const page = readFileSync(path, 'utf8');
  if (title === undefined) return page;
  const headings = findHeadings(page);
  const found = headings.filter((heading) => heading.title === title);
  const [own] = found;
  if (own === undefined || found.length > 1) {
    throw new Error(`${path} has ${found.length} sections "${title}"`);
  }
  const next = headings.find(({ start, level }) => start > own.start && level <= own.level);
  return page.slice(own.end, next?.start);
}

function findHeadings(text: string): Heading[] {
  // A comment in a block of shell can look like a heading.
  const prose = text.replace(BLOCK, (block) => ' '.repeat(block.length));
  return Array.from(prose.matchAll(/^(##+) (.*)/gm), (match) => {
    const [line, marks = '', title = ''] = match;
    return { title, level: marks.length, start: match.index, end: match.index + line.length };
  });
}
