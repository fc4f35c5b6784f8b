import { readFileSync } from 'node:fs';
import { codeBlocks } from '../../release/package/markdown.ts';
import { pasteBlock } from '../blocks.ts';
import type { Edit, Recipe } from '../load.ts';

/** What a person reads: sections of the manual, and what errors and commands print. */
export class Text {
  readonly #edits: readonly Edit[];
  readonly #unused: Set<Edit>;
  readonly #sections: string;

  /**
   * @param sections each a page, or `<page>#<heading>` for a section with its subsections
   * @param edits a control's changes, which ignore where lines break
   */
  constructor(sections: readonly string[], edits: readonly Edit[] = []) {
    this.#edits = edits;
    this.#unused = new Set(edits);
    this.#sections = this.read(sections.map(readSection).join('\n'));
  }

  /** The edits whose text the person hasn't met. */
  get unusedEdits(): readonly Edit[] {
    return [...this.#unused];
  }

  /** Returns a message as the person sees it, which is with a control's edits. */
  read(message: string): string {
    return this.#edits.reduce((text, edit) => {
      const words = edit.find.split(/\s+/).map((word) => word.replace(/\W/g, '\\$&'));
      const parts = text.split(new RegExp(words.join('\\s+')));
      if (parts.length > 1) this.#unused.delete(edit);
      return parts.join(edit.replace);
    }, message);
  }

  /** Whether the sections have these words. Line breaks count as spaces. */
  says(words: string | RegExp): boolean {
    const prose = this.#sections.replace(/\s+/g, ' ');
    return typeof words === 'string' ? prose.includes(words) : words.test(prose);
  }

  /** Returns the only line that has these words, such as a row of a table. */
  line(has: string): string {
    return only(this.#sections.split('\n'), has, 'lines');
  }

  /** Returns the only command with these words, from a block of shell or between backticks. */
  command(has: string): string {
    return only(commandsIn(this.#sections), has, 'commands');
  }

  /** Returns the only block of code with these words, which runs like one of `findBlock`. */
  block<Declared>(has: string): Recipe<Promise<Declared>> {
    const blocks = codeBlocks(this.#sections).map(({ code }) => code);
    return pasteBlock(only(blocks, has, 'blocks'));
  }
}

/** Finds the commands of `holdfast` in a page or a message, without `npx` and comments. */
export function commandsIn(text: string): string[] {
  const found = text.matchAll(/(?:^ *|`)(?:npx (?:--no -- )?)?(holdfast [^`\n]+)/gm);
  return Array.from(found, ([, command = '']) => command.replace(/ +# .*/, ''));
}

function readSection(place: string): string {
  const [path = '', heading] = place.split('#');
  const page = readFileSync(path, 'utf8');
  if (heading === undefined) return page;
  const headings = [...page.matchAll(/^(##+) (.*)/gm)];
  const start = headings.find(([, , title]) => title === heading);
  if (start === undefined) throw new Error(`${path} has no section "${heading}"`);
  const level = ([, marks = '']: RegExpExecArray) => marks.length;
  const end = headings.find((each) => each.index > start.index && level(each) <= level(start));
  return page.slice(start.index, end?.index);
}

function only(all: readonly string[], has: string, kind: string): string {
  const [first, ...others] = all.filter((each) => each.includes(has));
  if (first !== undefined && others.length === 0) return first;
  throw new Error(`${first === undefined ? 'no' : 'several'} ${kind} have the text: ${has}`);
}
