import type { Clock, Timer } from '../../../core/util/clock.ts';
import { escapeName } from '../../../core/util/escape.ts';

const INTERVAL_MS = 10_000;

/** Counts the runs of a test, and prints a line every ten seconds, so that it doesn't seem to hang. */
export class Progress {
  done = 0;
  /** Unknown until the runs without a fault have shown the handler's requests. */
  total: number | undefined;
  #timer: Timer;

  constructor(clock: Clock, file: string, print: (line: string) => void) {
    const startMs = clock.monotonicMs();
    const tick = (): void => {
      const seconds = Math.round((clock.monotonicMs() - startMs) / 1_000);
      const runs = `${this.done} of ${this.total ?? '?'} runs`;
      print(`crashTest ${escapeName(file)}: ${runs} after ${seconds} s\n`);
      this.#timer = clock.startTimer(INTERVAL_MS, tick);
    };
    this.#timer = clock.startTimer(INTERVAL_MS, tick);
  }

  stop(): void {
    this.#timer.cancel();
  }
}
