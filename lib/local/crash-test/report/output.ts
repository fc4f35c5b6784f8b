import { shorten } from '../../../core/util/shorten.ts';
import type { Printed } from '../environment/thread.ts';
import { abridge, splitLines } from './lines.ts';

const MESSAGES_MAX = 5;
/** Lines that stay at each end of a long message, such as a whole event. */
const MESSAGE_MARGIN = 3;
const LINE_LENGTH_MAX = 2_000;
const STACK_FRAME = /^\s+at .*:\d+:\d+/;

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
  // After its stack trace, an error of the SDK has a dozen lines of metadata.
  const end = lines.findIndex((line) => STACK_FRAME.test(line));
  const telling = (end === -1 ? lines : lines.slice(0, end)).filter((line) => line.trim() !== '');
  return abridge(telling, MESSAGE_MARGIN);
}
