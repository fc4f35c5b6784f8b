import type { Terminal } from './terminal.ts';

/** Says that `--note` had no effect. */
export function warnOfDroppedNote(terminal: Terminal, reason: string): void {
  terminal.warn(`the note is not stored, because ${reason}`);
}
