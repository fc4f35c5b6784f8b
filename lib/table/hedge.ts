import type { AwakeClock } from '../scope/awake-clock.ts';
import { onAbort } from '../util/abort.ts';
import type { Clock, Timer } from '../util/clock.ts';
import type { Random } from '../util/random.ts';
import type { Answer, Failure } from './engine.ts';
import { SLOWEST_RESPONSE_MS } from './request-timeout.ts';
import { type RepeatedFailure, RetryLoop } from './retry-loop.ts';
import type { RequestKind, SlowHistory } from './slow-history.ts';

/** Result of any request. */
export type Outcome = Answer & { readonly failure?: Failure };

interface HedgeParts {
  readonly clock: Clock;
  readonly awakeClock: AwakeClock;
  readonly random: Random;
  readonly history: SlowHistory;
  readonly kind: RequestKind;
  /** Sends a copy of the read, or a small read in place of a write. Has the usual timeout. */
  readonly sendBackup: (signal: AbortSignal) => Promise<Outcome>;
  /** False once nobody waits for the request. Further backups would only cost money then. */
  readonly isWanted: () => boolean;
}

/**
 * Finds out whether a request that has timed out is late or lost. The request stays open, and its
 * response still answers the caller. Meanwhile, backup requests go out at the pace of retries:
 *
 * - The backup of a read is a copy, and the first response wins.
 * - A write must be sent only once, so its backup is a small read. If that read overtakes the write,
 *   the write counts as lost, and its caller goes on as after any timeout.
 *
 * The caller sees one request, which began before all of these. So a response never passes for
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

  get hasEnded(): boolean {
    return this.#ended.signal.aborted;
  }

  /** Calls `hangUp` as soon as the hedge no longer needs the request to stay open. */
  keepOpen(hangUp: () => void): void {
    onAbort([this.#released.signal], hangUp);
  }

  /** Sends a write's first backup before the timeout, so that a lost write is retried on time. */
  checkAfter(delayMs: number): void {
    const { clock, sendBackup, isWanted } = this.#parts;
    const check = async () => {
      if (isWanted() && !isTimeout(await sendBackup(this.#ended.signal))) this.end();
    };
    this.#timers.push(clock.startTimer(delayMs, () => void check().catch(() => this.end())));
  }

  /**
   * Sends backups after the request's timeout. Returns the outcome of a read's copy, or else the
   * failure with which the request ends.
   *
   * @param afterMs time that the request has taken so far
   * @param allowedMs time from its start to the deadline of its invocation
   */
  async run(
    timeout: Failure,
    { afterMs, allowedMs }: { readonly afterMs: number; readonly allowedMs: number },
  ): Promise<{ readonly copy: Outcome } | { readonly failure: Failure }> {
    const { clock, awakeClock, random, history, kind, sendBackup, isWanted } = this.#parts;
    const startMs = clock.monotonicMs();
    const elapsedMs = () => afterMs + clock.monotonicMs() - startMs;
    const awakeStartMs = awakeClock.monotonicMs();
    const patienceMs = history.patienceMs(kind);
    const { responses } = history;
    const pace = new RetryLoop({ clock, random }, 'a hedged request', {}, this.#ended.signal);
    if (allowedMs < Infinity)
      this.#timers.push(clock.startTimer(allowedMs - afterMs, () => this.end()));
    // A table that is slower than the longest timeout would fail the call's next request anyway.
    this.#timers.push(
      clock.startTimer(SLOWEST_RESPONSE_MS - afterMs, () => this.#released.abort()),
    );
    let retries = 0;
    while (elapsedMs() < patienceMs) {
      await pace.pause();
      if (this.hasEnded || !isWanted()) break;
      const backup = await sendBackup(this.#ended.signal);
      if (this.hasEnded) break;
      if (!isTimeout(backup)) return kind === 'write' ? { failure: timeout } : { copy: backup };
      retries += 1;
    }
    if (history.responses === responses) history.fellSilent(elapsedMs());
    const repeated = { retries, forMs: awakeClock.monotonicMs() - awakeStartMs };
    const failure: RepeatedFailure = { ...timeout, repeated };
    return { failure };
  }

  /** Cancels the backups. */
  end(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#released.abort();
    this.#ended.abort();
  }
}

function isTimeout({ failure }: Outcome): boolean {
  return failure?.reason === 'timeout';
}
