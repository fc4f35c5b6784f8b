import { globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { posix } from 'node:path';

/**
 * The README, the manual, and the pages that ship beside their code, of today or of the release in
 * the folder `root`.
 */
export function readDocuments(root = '.'): string[] {
  // The API pages are made from the doc comments, and the site has packages of its own.
  const docs = pagesIn('docs', root).filter((path) => !/^docs\/(api|site)\//.test(path));
  const besideCode = globSync('{examples/recipes,templates}/*.md', { cwd: root });
  return ['README.md', ...docs, ...besideCode.map((path) => path.replaceAll('\\', '/')).sort()];
}

/** The Markdown files below a folder. */
export function pagesIn(folder: string, root = '.'): string[] {
  return readdirSync(`${root}/${folder}`, { recursive: true, encoding: 'utf8' })
    .map((file) => posix.join(folder, file.replaceAll('\\', '/')))
    .filter((path) => path.endsWith('.md'))
    .sort();
}

/** Folders that are installed or generated, or belong to a tool. */
const NO_SOURCES =
  /(^|\/)(node_modules|cdk\.out|\.(?!github$|ci$)[^/]+)$|^(dist|coverage|docs\/(api|site\/pages))$/;

/** Every Markdown file of the repository. */
export function listAllPages(folder = '.'): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (entry.isDirectory()) return NO_SOURCES.test(path) ? [] : listAllPages(path);
    return path.endsWith('.md') ? [path] : [];
  });
}

/** A fenced block of code, and the line it starts on. */
export interface CodeBlock {
  readonly language: string;
  readonly code: string;
  readonly line: number;
  /** The text between the previous block and this one. */
  readonly lead: string;
}

const FENCE = /^```(\w*)[^\n]*\n(.*?)^```/gms;

export function codeBlocks(markdown: string): CodeBlock[] {
  const matches = Array.from(markdown.matchAll(FENCE));
  return matches.map((match, index) => {
    const previous = matches[index - 1];
    return {
      language: match[1] ?? '',
      code: match[2] ?? '',
      line: markdown.slice(0, match.index).split('\n').length + 1,
      lead: markdown.slice(previous ? previous.index + previous[0].length : 0, match.index).trim(),
    };
  });
}

/** A program that a document shows, with every line where the document has it. */
export interface Program {
  /** The line it begins on. */
  readonly line: number;
  readonly language: string;
  readonly text: string;
  /** All that the program prints, if the document shows it. */
  readonly output?: string;
}

/**
 * A block that imports something begins a program; the blocks below it without imports go on. A
 * `text` block after one of them, with at most a sentence and alerts in between, is output.
 */
export function programs(markdown: string): Program[] {
  const found: (Program & { text: string; output?: string })[] = [];
  const blocks = codeBlocks(markdown);
  for (const [index, { language, code, line }] of blocks.entries()) {
    if (language !== 'ts' && language !== 'js') continue;
    let program = found.at(-1);
    if (program === undefined || /^import /m.test(code)) {
      program = { line, language, text: '' };
      found.push(program);
    }
    const linesSoFar = program.text.split('\n').length;
    program.text += '\n'.repeat(line - linesSoFar) + code;
    const next = blocks[index + 1];
    if (next !== undefined && isOutput(next)) program.output = (program.output ?? '') + next.code;
  }
  return found;
}

function isOutput({ language, lead }: CodeBlock): boolean {
  const withoutAlerts = lead.replace(/^> \[!WARNING\]\n(?:>.*(?:\n|$))+/gm, '');
  const isMoreThanSentence = /[.?!]\s|\n\n|^#/.test(withoutAlerts.trim());
  return language === 'text' && !isMoreThanSentence;
}

const LINK = /\[[^\]]*\]\(([^)\s]+)(?:\s+"[^"]*")?\)/g;
const HEADING = /^#{1,6}\s+(.+?)\s*$/gm;

/**
 * Relative links in `markdown` that lead nowhere. `read` gives the text of a file, `''` for a
 * folder, and `undefined` for what does not exist.
 */
export function brokenLinks(
  path: string,
  markdown: string,
  read: (path: string) => string | undefined,
): string[] {
  const prose = withoutCode(markdown);
  return Array.from(prose.matchAll(LINK), ([, target = '']) => target)
    .filter((target) => !/^[a-z]+:/.test(target))
    .filter((target) => {
      const [file = '', anchor] = target.split('#');
      const text = file === '' ? markdown : read(posix.join(posix.dirname(path), file));
      if (text === undefined) return true;
      return anchor !== undefined && !anchorsOf(text).includes(anchor);
    })
    .map((target) => `${path} links to ${target}`);
}

/** Reads the target of a link from the disk, for `brokenLinks`. */
export function readIfAny(path: string): string | undefined {
  const entry = statSync(path, { throwIfNoEntry: false });
  if (entry === undefined) return undefined;
  return entry.isDirectory() ? '' : readFileSync(path, 'utf8');
}

/** The anchors that GitHub makes of headings, and those that keep an earlier heading's address. */
function anchorsOf(markdown: string): string[] {
  const prose = withoutCode(markdown);
  const ofHeadings = Array.from(prose.matchAll(HEADING), ([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{Letter}\p{Number}\s_-]/gu, '')
      .replace(/\s/g, '-'),
  );
  return [...ofHeadings, ...Array.from(prose.matchAll(/<a id="([\w-]+)">/g), ([, id = '']) => id)];
}

function withoutCode(markdown: string): string {
  // Brackets in code make no links, but code in a heading does make its anchor.
  return markdown.replace(FENCE, '').replace(/`[^`\n]*`/g, (code) => code.replace(/[[\]()]/g, ''));
}
