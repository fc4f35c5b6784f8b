import { duration, exactDuration } from '../../../../admin/format/text.ts';
import type { Terminal } from '../../../terminal/terminal.ts';
import { describeCaches } from './advise-on-readers.ts';
import { count, type Limits, TIMEOUT_MS } from './decide.ts';
import { describeCount, type Status } from './format-status.ts';
import type { Observation } from './observe-readers.ts';

/** Tells the operator what a wait is waiting for, and repeats nothing. */
export class Progress {
  readonly #terminal: Terminal;
  readonly #hasOwnTimeout: boolean;
  #lastLine = '';
  #explainedMs = TIMEOUT_MS;

  constructor(terminal: Terminal, { timeout }: Limits) {
    this.#terminal = terminal;
    this.#hasOwnTimeout = timeout !== undefined;
  }

  showReaders(
    version: number,
    seen: Observation,
    { isEnough }: { readonly isEnough: boolean },
  ): void {
    const reason = isEnough ? ['That is enough, but the others may still reject it.'] : [];
    const line = [describeCount(version, seen), ...reason, ...describeCaches(seen)].join(' ');
    if (line !== this.#lastLine) this.#terminal.inform(line);
    this.#lastLine = line;
  }

  /**
   * Says why and for how long a wait goes beyond the usual minute. An operator who has asked for
   * that with `--timeout` is told only when the minute has passed.
   */
  explainLongWait(
    status: Status,
    { elapsedMs, limitMs }: { readonly elapsedMs: number; readonly limitMs: number },
  ): void {
    if (limitMs <= this.#explainedMs || (this.#hasOwnTimeout && elapsedMs < TIMEOUT_MS)) return;
    this.#explainedMs = limitMs;
    const limit = `up to ${exactDuration(limitMs)} in all`;
    this.#terminal.inform(
      this.#hasOwnTimeout
        ? `after ${duration(elapsedMs)}, ${describeObstacle(status)}. Waiting for ${limit}, as --timeout allows`
        : `waiting for ${limit}, until the functions' caches have expired. --timeout sets another limit`,
    );
  }
}

function describeObstacle({ seen, error }: Status): string {
  if (seen === undefined || error !== undefined) return "the reports can't be read";
  if (seen.isStaged) return "the rollout hasn't reached 100%";
  return count(seen, 'behind') > 0 ? 'readers are still behind' : 'too few readers have confirmed';
}
