import { type Clock, sleep } from '../util/clock.ts';
import type { Failed } from './engine.ts';
import { SLOWEST_RESPONSE_MS } from './request-timeout.ts';

/** Parallel segments share a slow line, so a page can take several times as long as the last. */
const SLOWDOWN_MAX = 5;
/** The pauses after the first, second, and third request for a page, counted in timeouts. */
const PAUSES = [1, 3, 8];

/**
 * Limits the wait for the pages of one scan. A page has up to a megabyte, so on a slow line it takes
 * longer than any other request may, and hanging up at a timeout would mean that no page ever
 * arrives. A late request therefore stays open beside its retry, and the first response counts.
 */
export class PageTimeout {
  readonly #clock: Clock;
  #lastPageMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Sends the request again after 5 and 20 seconds, and fails after 60. Slow pages extend all three. */
  async read<Page extends object>(
    send: (signal: AbortSignal) => Promise<Page | Failed>,
  ): Promise<Page | Failed> {
    const timeoutMs = Math.max(SLOWEST_RESPONSE_MS, SLOWDOWN_MAX * this.#lastPageMs);
    const beganMs = this.#clock.monotonicMs();
    const over = new AbortController();
    const requests: Promise<Page | Failed>[] = [];
    try {
      for (const timeouts of PAUSES) {
        requests.push(this.#measure(send(over.signal)));
        const pause = sleep(this.#clock, timeouts * timeoutMs, over.signal);
        const response = await Promise.race([...requests, pause]);
        if (response !== undefined) return response;
      }
    } finally {
      over.abort();
    }
    const message = `no response within ${Math.round(this.#clock.monotonicMs() - beganMs)} ms`;
    // The retries are over, so the caller's retry loop must not begin another minute.
    return { kind: 'failed', failure: { reason: 'timeout', retryable: false, message } };
  }

  async #measure<Reply extends object>(request: Promise<Reply>): Promise<Reply> {
    const sentMs = this.#clock.monotonicMs();
    const reply = await request;
    if (!('failure' in reply)) this.#lastPageMs = this.#clock.monotonicMs() - sentMs;
    return reply;
  }
}
