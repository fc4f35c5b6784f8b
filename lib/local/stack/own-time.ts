import { systemClock } from '../../core/util/clock.ts';

/** The handlers that have begun and not ended, and the time at which that last changed. */
const running = new Set<OwnTime>();
let changedAtMs = 0;

/**
 * The time that certainly belongs to one invocation: its synchronous start, and any time without
 * other invocations. They share one thread here, but in Lambda none would wait for another's work.
 */
export class OwnTime {
  #ms = 0;

  /** Runs the synchronous start of the handler. */
  begin<Result>(start: () => Result): Result {
    OwnTime.#charge();
    const startMs = systemClock.monotonicMs();
    running.add(this);
    try {
      return start();
    } finally {
      changedAtMs = systemClock.monotonicMs();
      this.#ms = changedAtMs - startMs;
    }
  }

  /** Returns the time in milliseconds. */
  end(): number {
    OwnTime.#charge();
    running.delete(this);
    return this.#ms;
  }

  static #charge(): void {
    const nowMs = systemClock.monotonicMs();
    const [only, other] = running;
    if (only !== undefined && other === undefined) only.#ms += nowMs - changedAtMs;
    changedAtMs = nowMs;
  }
}
