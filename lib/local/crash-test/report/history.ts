import { shorten } from '../../../core/util/shorten.ts';
import { abridge } from './lines.ts';

/** Lines that a long history keeps at its ends, and on each side of the fault. */
const MARGIN = 25;
export const STEP_LENGTH_MAX = 500;

/** What has happened in a run, with one line for each step. */
export class History {
  readonly #steps: { readonly line: string; times: number }[] = [];
  #faultIndex: number | undefined;

  /** @param ending stays, even if `text` has to be cut */
  add(environment: string, text: string, ending = ''): void {
    const line = `${environment}  ${shorten(text, STEP_LENGTH_MAX)}${ending}`;
    const last = this.#steps.at(-1);
    if (last?.line === line) last.times += 1;
    else this.#steps.push({ line, times: 1 });
  }

  addDelay(delayMs: number): void {
    const isMinutes = delayMs % 60_000 === 0;
    const delay = isMinutes ? `${delayMs / 60_000} min` : `${delayMs / 1_000} s`;
    this.add(' ', delayMs === 0 ? '(at once)' : `(${delay} later)`);
  }

  /** Keeps the next step and its neighbors, however long the history gets. */
  markFault(): void {
    this.#faultIndex ??= this.#steps.length;
  }

  lines(): string[] {
    const all = this.#steps.map(({ line, times }) =>
      times > 1 ? `${line} (${times} times)` : line,
    );
    return abridge(all, MARGIN, this.#faultIndex);
  }
}
