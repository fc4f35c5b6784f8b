import { codeBlocks } from '../../release/package/markdown.ts';
import { pasteBlock } from '../blocks.ts';
import type { Edit, Recipe } from '../load.ts';
import { expectMessage, expectUnchanged, type MessagePassage, type Passage } from '../passage.ts';

/**
 * What a person copies from the pinned passages: commands and code. It gives no access to prose,
 * because a scenario that searched for a phrase would pass with "never" in front of that phrase.
 */
export class Text {
  readonly #markdown: string;
  readonly #edits: readonly Edit[];
  readonly #unusedEdits: Set<Edit>;
  readonly #unread: Set<Passage>;
  #change: unknown;

  /**
   * @param edits a control's changes of commands and code, which ignore where lines break
   * @throws if a page isn't as pinned
   */
  constructor(passages: readonly Passage[], edits: readonly Edit[] = []) {
    if (passages.length === 0) throw new Error('a procedure must pin the passages that it plays');
    const pages = passages.filter((passage) => passage.kind === 'page');
    expectUnchanged(...pages);
    this.#markdown = pages.map((passage) => passage.read()).join('\n');
    this.#edits = edits;
    this.#unusedEdits = new Set(edits);
    this.#unread = new Set(passages.filter((passage) => passage.kind === 'message'));
  }

  /** The edits that have changed no command and no code that the scenario took. */
  get unusedEdits(): readonly Edit[] {
    return [...this.#unusedEdits];
  }

  /** The names of the pinned messages that the scenario has never read. */
  get unreadMessages(): readonly string[] {
    return Array.from(this.#unread, ({ name }) => name);
  }

  /** Compares what an error or a command has said with its pin, and returns the commands in it. */
  read(passage: MessagePassage, current: string): string[] {
    this.#unread.delete(passage);
    try {
      expectMessage(passage, current);
    } catch (error) {
      this.#change ??= error;
      throw error;
    }
    return commandsIn(current).map((command) => this.#edit(command));
  }

  /** Throws the failure of `read` again, because a scenario may have caught it. */
  throwIfChanged(): void {
    if (this.#change !== undefined) throw this.#change;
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
