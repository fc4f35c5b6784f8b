import { shorten } from '../../../core/util/shorten.ts';
import type { Printed } from '../environment/thread.ts';
import { abridge, splitLines } from './lines.ts';

const MESSAGES_MAX = 5;
/** Lines that stay at each end of a long message, such as an error with all its fields. */
const MESSAGE_MARGIN = 3;
const LINE_LENGTH_MAX = 2_000;
/** An empty line, or a frame of a stack trace. */
const NOISE = /^\s*$|^\s+at .*(:\d+|\))( \{)?$/;

/** The last messages that an environment has printed, in whole lines. */
export class Output {
  readonly #messages: string[][] = [];
  /** The beginning of each stream's current line. */
  readonly #unfinished = { stdout: '', stderr: '' };

  add({ stream, text }: Printed): void {
    const all = this.#unfinished[stream] + text;
    const end = all.lastIndexOf('\n') + 1;
    this.#unfinished[stream] = shorten(all.slice(end), LINE_LENGTH_MAX);
    const message = toLines(all.slice(0, end));
    if (message.length > 0) this.#messages.push(message);
    if (this.#messages.length > MESSAGES_MAX) this.#messages.shift();
  }

  lines(): string[] {
    return [...this.#messages, ...Object.values(this.#unfinished).map(toLines)].flat();
  }
}

function toLines(message: string): string[] {
  const lines = splitLines(message).map((line) => shorten(line, LINE_LENGTH_MAX));
  const telling = lines.filter((line) => !NOISE.test(line));
  return abridge(telling, MESSAGE_MARGIN);
}
