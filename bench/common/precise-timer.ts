/**
 * Timer with a precision of a few hundredths of a millisecond. Node's own timers can be off by a
 * millisecond or two, as much as the latency of a nearby network. This one waits most of the time
 * with `setTimeout` and then spins on the event loop, which keeps a core busy but lets everything
 * else run in between.
 */
export class PreciseTimer {
  readonly #waiting: Waiting[] = [];
  #isPumping = false;

  wait(delayMs: number): Promise<void> {
    const dueMs = performance.now() + delayMs;
    return new Promise((resolve) => {
      const after = this.#waiting.findIndex((other) => other.dueMs > dueMs);
      this.#waiting.splice(after < 0 ? this.#waiting.length : after, 0, { dueMs, resolve });
      if (this.#isPumping) return;
      this.#isPumping = true;
      this.#pump();
    });
  }

  #pump(): void {
    const nowMs = performance.now();
    for (let next = this.#waiting[0]; next !== undefined && next.dueMs <= nowMs;) {
      this.#waiting.shift();
      next.resolve();
      next = this.#waiting[0];
    }
    const next = this.#waiting[0];
    if (next === undefined) this.#isPumping = false;
    else if (next.dueMs - nowMs > COARSE_MS) setTimeout(() => this.#pump(), 1);
    else setImmediate(() => this.#pump());
  }
}

interface Waiting {
  readonly dueMs: number;
  readonly resolve: () => void;
}

/** Upper bound for `setTimeout(1)` on a machine that is not overloaded. */
const COARSE_MS = 3;
