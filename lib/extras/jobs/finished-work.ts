import { AHEAD_OF_NEWCOMERS } from '../../core/hold/session/session.ts';
import type { Responded } from '../../core/request/retry-loop.ts';
import { RetryingClient, type RetryingOptions } from '../../core/request/retrying-client.ts';
import type { Runtime } from '../../core/runtime/runtime.ts';
import type { Backoff } from '../../core/util/backoff.ts';

/** Pace of a record behind an older stalled record. New work pauses longer, for up to a second. */
const BEHIND_OLDEST: Backoff = { ...AHEAD_OF_NEWCOMERS, longestMs: 256, steadyRetries: 30 };
/** A record doesn't back off during this time before its retries are given up. */
const URGENT_MS = 20_000;

/**
 * Sends the record of one finished run. Without its record, the work would run again.
 *
 * A throttled table serves those who ask most often, so a record is retried every few milliseconds.
 * Otherwise the table would spend its capacity on starting work that it can't record.
 *
 * The exception is a table that takes none of an instance's records. The oldest record then keeps
 * the pace, and the others back off until any record gets through.
 */
export class FinishedWorkClient extends RetryingClient {
  readonly #runtime: Runtime;
  /**
   * The instance's records that are being sent, the oldest first. Emptied when any record ends, so
   * that the others return to the quick pace.
   */
  readonly #stalled: Set<FinishedWorkClient>;

  constructor(runtime: Runtime, name: string, options: RetryingOptions) {
    const throttledBackoff = (leftMs: number): Backoff => this.#chooseBackoff(leftMs);
    super(runtime.client, name, { ...options, throttledBackoff });
    this.#runtime = runtime;
    this.#stalled = runtime.shared('stalled records', () => new Set());
  }

  override send<Result extends object>(request: () => Promise<Result>): Promise<Responded<Result>> {
    this.#stalled.add(this);
    const sending = super.send(request);
    void this.#runtime.overtime.waitFor(sending);
    return sending.finally(() => this.#stalled.clear());
  }

  #chooseBackoff(leftMs: number): Backoff {
    const [oldest] = this.#stalled;
    const isBehind = this.#stalled.has(this) && this !== oldest;
    const isUrgent = leftMs < URGENT_MS || this.#runtime.scope.stopping.aborted;
    return isBehind && !isUrgent ? BEHIND_OLDEST : AHEAD_OF_NEWCOMERS;
  }
}
