import type { AwakeClock } from '../scope/awake-clock.ts';
import { onAbort } from '../util/abort.ts';
import type { Clock, Timer } from '../util/clock.ts';
import type { Random } from '../util/random.ts';
import type { Answer, Failure } from './engine.ts';
import { SLOWEST_RESPONSE_MS } from './request-timeout.ts';
import { type RepeatedFailure, RetryLoop } from './retry-loop.ts';
import type { ReadKind, SlowHistory } from './slow-history.ts';

/** Result of any request. */
export type Outcome = Answer & { readonly failure?: Failure };

interface HedgeParts {
  readonly clock: Clock;
  readonly awakeClock: AwakeClock;
  readonly random: Random;
  readonly history: SlowHistory;
  readonly kind: ReadKind;
  /** Sends the read again, with the usual timeout. */
  readonly sendCopy: (signal: AbortSignal) => Promise<Outcome>;
  /** False once nobody waits for the read, or a call has begun that a hedge could harm. */
  readonly isWanted: () => boolean;
}

/**
 * Keeps a read open after its timeout, and sends copies at the pace of retries. The first response
 * answers the caller, so neither a late nor a lost request costs more time than it must.
 *
 * The caller sees one request, which began before all copies. So a response never passes for
 * fresher than it is, and never answers a caller who has asked later.
 */
export class Hedge {
  readonly #parts: HedgeParts;
  readonly #ended = new AbortController();
  readonly #released = new AbortController();
  readonly #timers: Timer[] = [];

  constructor(parts: HedgeParts) {
    this.#parts = parts;
  }

  /** Calls `hangUp` as soon as the hedge no longer needs the request to stay open. */
  keepOpen(hangUp: () => void): void {
    onAbort([this.#released.signal], hangUp);
  }

  /**
   * Sends copies after the read's timeout. Returns the outcome of the first copy that doesn't time
   * out, or else the failure with which the read ends.
   *
   * @param afterMs time that the request has taken so far
   * @param allowedMs time from its start to the deadline of its invocation
   */
  async run(
    timeout: Failure,
    { afterMs, allowedMs }: { readonly afterMs: number; readonly allowedMs: number },
  ): Promise<{ readonly copy: Outcome } | { readonly failure: Failure }> {
    const { clock, awakeClock, random, history, kind, sendCopy, isWanted } = this.#parts;
    const startMs = clock.monotonicMs();
    const elapsedMs = () => afterMs + clock.monotonicMs() - startMs;
    const awakeStartMs = awakeClock.monotonicMs();
    const patienceMs = history.patienceMs(kind);
    const { responses } = history;
    const ended = this.#ended.signal;
    const pace = new RetryLoop({ clock, random }, 'a hedged request', {}, ended);
    // The last copy of a `read` gets its whole timeout, as the retry that it replaces would.
    const limitMs = Math.min(allowedMs, kind === 'refresh' ? patienceMs : Infinity);
    if (limitMs < Infinity)
      this.#timers.push(clock.startTimer(limitMs - afterMs, () => this.end()));
    // Let the original request be closed at the longest timeout. A table that is slower than that
    // would fail the call's next request anyway.
    this.#timers.push(
      clock.startTimer(SLOWEST_RESPONSE_MS - afterMs, () => this.#released.abort()),
    );
    let retries = 0;
    while (elapsedMs() < patienceMs) {
      await pace.pause();
      if (ended.aborted || !isWanted()) break;
      const copy = await sendCopy(ended);
      if (ended.aborted) break;
      if (copy.failure?.reason !== 'timeout') return { copy };
      retries += 1;
    }
    if (history.responses === responses) history.fellSilent();
    const repeated = { retries, forMs: awakeClock.monotonicMs() - awakeStartMs };
    const failure: RepeatedFailure = { ...timeout, repeated };
    return { failure };
  }

  /** Cancels the copies. */
  end(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#released.abort();
    this.#ended.abort();
  }
}
