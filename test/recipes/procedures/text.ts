import { codeBlocks } from '../../release/package/markdown.ts';
import { pasteBlock } from '../blocks.ts';
import type { Edit, Recipe } from '../load.ts';
import { readSection } from '../section.ts';

/**
 * What a person copies from the manual: commands and code. It gives no access to prose,
 * because a scenario that searched for a phrase would pass with "never" in front of that phrase.
 */
export class Text {
  readonly #markdown: string;
  readonly #edits: readonly Edit[];
  readonly #unusedEdits: Set<Edit>;

  /**
   * @param sections each is `<page>#<heading>`, or a whole page
   * @param edits a control's changes of commands and code, which ignore where lines break
   */
  constructor(sections: readonly string[], edits: readonly Edit[] = []) {
    this.#markdown = sections.map(readSection).join('\n');
    this.#edits = edits;
    this.#unusedEdits = new Set(edits);
  }

  /** The edits that have changed no command and no code that the scenario took. */
  get unusedEdits(): readonly Edit[] {
    return [...this.#unusedEdits];
  }

  /** Returns the first command that an error or a command's output advises. */
  advised(message: string): string {
    const [command] = commandsIn(message);
    if (command === undefined) throw new Error(`this message advises no command: ${message}`);
    return this.#edit(command);
  }

  /**
   * Returns a command from a block of shell or between backticks: the one that equals `has`, or
   * else the only one that contains it.
   */
  command(has: string): string {
    const commands = [...new Set(commandsIn(this.#markdown))];
    return this.#edit(commands.includes(has) ? has : only(commands, has, 'commands'));
  }

  /** Returns the source of the only block with these words, in any language. */
  code(has: string): string {
    // The blocks in a numbered list are indented.
    const blocks = codeBlocks(this.#markdown.replace(/^ +```/gm, '```')).map(({ code }) => code);
    return this.#edit(only(blocks, has, 'blocks'));
  }

  /** Returns the only program with these words, which runs like one of `findBlock`. */
  block<Declared>(has: string): Recipe<Promise<Declared>> {
    return pasteBlock(this.code(has));
  }

  #edit(code: string): string {
    return this.#edits.reduce((text, edit) => {
      const words = edit.find.split(/\s+/).map((word) => word.replace(/\W/g, '\\$&'));
      const parts = text.split(new RegExp(words.join('\\s+')));
      if (parts.length > 1) this.#unusedEdits.delete(edit);
      return parts.join(edit.replace);
    }, code);
  }
}

/** Finds the commands of `holdfast` in a page or a message, without `npx` and comments. */
function commandsIn(text: string): string[] {
  const found = text.matchAll(/(?:^ *|`)(?:npx (?:--no -- )?)?(holdfast [^`\n]+)/gm);
  return Array.from(found, ([, command = '']) => command.replace(/ +# .*/, ''));
}

function only(all: readonly string[], has: string, kind: string): string {
  const [first, ...others] = all.filter((each) => each.includes(has));
  if (first !== undefined && others.length === 0) return first;
  throw new Error(`${first === undefined ? 'no' : 'several'} ${kind} have the text: ${has}`);
}
