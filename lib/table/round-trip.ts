import { ageOf, type Clock, type Instant } from '../util/clock.ts';
import { EVIDENCE_MS } from './request-timeout.ts';

/** Estimates the round trip to the table without delays. */
export class RoundTrip {
  readonly #clock: Clock;
  readonly #longestMs: number;
  #recentMs: number;
  #quickestMs: number;
  #measuredAt: Instant | undefined;

  /** @param longestMs anything longer was a pause of this process, which must not raise its leases */
  constructor(clock: Clock, longestMs: number) {
    this.#clock = clock;
    this.#longestMs = longestMs;
    this.#recentMs = longestMs;
    this.#quickestMs = longestMs;
  }

  get isMeasured(): boolean {
    return this.#measuredAt !== undefined;
  }

  /** Without recent requests, a slow period counts as over. */
  get ms(): number {
    const isRecent = ageOf(this.#clock, this.#measuredAt) < EVIDENCE_MS;
    return isRecent ? this.#recentMs : Math.min(this.#recentMs, this.#quickestMs);
  }

  observe(sent: Instant, received: Instant, { hasFailed }: { readonly hasFailed: boolean }): void {
    const tookMs = received.monotonicMs - sent.monotonicMs;
    // Ignores single slow responses, and adapts to a way that has become longer.
    this.#recentMs = Math.min(tookMs, 1 + 1.25 * this.#recentMs, this.#longestMs);
    // A request can fail without having left the machine.
    if (!hasFailed) this.#quickestMs = Math.min(this.#quickestMs, tookMs);
    this.#measuredAt = sent;
  }
}
