import { onAbort } from '../util/abort.ts';
import type { Clock } from '../util/clock.ts';

/** A third of the default lease. */
export const SLOWEST_RESPONSE_MS = 5_000;
/** One quick response lowers a raised timeout to no less than this part. */
const DECAY = 0.75;

interface Bounds {
  readonly leastMs: number;
  readonly mostMs: number;
}

/**
 * The timeout of requests, which tells a slow table from a silent one. One request that has timed
 * out stays open as a probe, while its call retries as usual. Only responses raise the timeout, so
 * retries keep their pace in an outage.
 */
export class RequestTimeout {
  readonly #clock: Clock;
  readonly #bounds: Bounds;
  readonly #closed: AbortSignal;
  #currentMs: number;
  #responses = 0;
  #endProbe: (() => void) | undefined;

  /** @param closed ends the probe */
  constructor(clock: Clock, bounds: Bounds, closed: AbortSignal) {
    this.#clock = clock;
    this.#bounds = bounds;
    this.#closed = closed;
    this.#currentMs = bounds.leastMs;
  }

  get currentMs(): number {
    return this.#currentMs;
  }

  /** Time that a slow table has added to the timeout. */
  get addedMs(): number {
    return this.#currentMs - this.#bounds.leastMs;
  }

  /** Calls `hangUp` now, or after waiting for a late response. */
  timedOut(afterMs: number, hangUp: () => void): void {
    const { leastMs, mostMs } = this.#bounds;
    if (this.#endProbe !== undefined || leastMs === mostMs || this.#closed.aborted) {
      hangUp();
      return;
    }
    const responses = this.#responses;
    const end = () => {
      timer.cancel();
      stopListening();
      this.#endProbe = undefined;
      hangUp();
    };
    const giveUp = () => {
      // A table that was slow has fallen silent.
      if (this.#responses === responses) this.#currentMs = leastMs;
      end();
    };
    let timer = this.#clock.startTimer(mostMs - afterMs, () => {
      // After a freeze, the response may be waiting unread in its socket.
      timer = this.#clock.startTimer(1, giveUp);
    });
    const stopListening = onAbort([this.#closed], end);
    this.#endProbe = end;
  }

  responded(afterMs: number, { isProbe }: { readonly isProbe: boolean }): void {
    const { leastMs, mostMs } = this.#bounds;
    // Its timer would have fired first, had this process not been paused.
    if (!isProbe && afterMs > this.#currentMs) return;
    // A probe that was frozen with its function shows only that the timeout is too short.
    const roundTripMs = afterMs > mostMs ? this.#currentMs : afterMs;
    this.#responses += 1;
    const neededMs = Math.max(leastMs, 2 * roundTripMs);
    this.#currentMs = Math.ceil(Math.min(mostMs, Math.max(neededMs, DECAY * this.#currentMs)));
    if (isProbe || neededMs === leastMs) this.#endProbe?.();
  }
}
