import type { Answer, EngineResult, Failed } from '../table/engine.ts';
import { onAbort } from '../util/abort.ts';
import type { Timer } from '../util/clock.ts';
import { Pacer } from './pacer.ts';
import { SLOWEST_RESPONSE_MS } from './request-timeout.ts';
import type { RepeatedFailure } from './retry-loop.ts';
import type { ReadKind } from './slow-history.ts';
import {
  type Extension,
  type LeaseHint,
  type RequestParts,
  sendOnce,
  type Timeout,
} from './timed-request.ts';

type OrFailed<Result> = Result | (Failed & Answer);

interface Read<Result> extends LeaseHint {
  readonly kind: ReadKind;
  readonly send: (signal: AbortSignal) => Promise<Result>;
}

/** Sends a read, and hedges it if it times out on a table that may only be slow. */
export function sendRead<Result extends EngineResult>(
  parts: RequestParts,
  read: Read<Result>,
): Promise<OrFailed<Result>> {
  const extend = (timeout: Timeout) =>
    isWorthAHedge(parts, read.kind, timeout) ? new Hedge(parts, read, timeout) : undefined;
  const { send, leaseMs } = read;
  return sendOnce<OrFailed<Result>>(parts, { send, giveUp: fail, extend, leaseMs });
}

/** True if the table may be slow, and the timeout does not allow for that already. */
function isWorthAHedge(parts: RequestParts, kind: ReadKind, timeout: Timeout): boolean {
  const { requestTimeoutMs, responsiveness } = parts;
  if (timeout.afterMs !== requestTimeoutMs || responsiveness.timeout.addedMs > 0) return false;
  const mayBeSlow = responsiveness.history.patienceMs(kind) > requestTimeoutMs;
  return mayBeSlow && isWanted(parts, kind, timeout);
}

/** False once nobody waits for the read, or a call has begun that a hedge could harm. */
function isWanted({ scopes }: RequestParts, kind: ReadKind, { sent, scope }: Timeout): boolean {
  const { openCalls, instance } = scopes;
  // Hedge only while all open calls are reads. A hedge could bring a call such as `once` as far as
  // its work, but not to the record of the result before Lambda's deadline. The next delivery would
  // then run the work again.
  if (!openCalls.areAllReads) return false;
  // Don't hedge a refresh while any call has a signal or a near deadline. The longer wait could
  // end in an error, although a cached value is available.
  if (kind === 'refresh' && openCalls.isAnyInHurry) return false;
  // Stop if all open calls are newer than the read, because the call that sent the read has ended.
  if (openCalls.oldestStartMs > sent.monotonicMs) return false;
  return !scope.stopping.aborted && !instance.stopping.aborted;
}

/**
 * Keeps a read open after its timeout, and sends copies at the pace of retries. The first response
 * answers the caller, so neither a late nor a lost request costs more time than it must.
 *
 * The caller sees one request, which began before all copies. So a response never passes for
 * fresher than it is, and never answers a caller who has asked later.
 */
class Hedge<Result extends EngineResult> implements Extension<OrFailed<Result>> {
  readonly #parts: RequestParts;
  readonly #read: Read<Result>;
  readonly #timeout: Timeout;
  readonly #ended = new AbortController();
  readonly #released = new AbortController();
  readonly #timers: Timer[] = [];

  constructor(parts: RequestParts, read: Read<Result>, timeout: Timeout) {
    this.#parts = parts;
    this.#read = read;
    this.#timeout = timeout;
  }

  keepOpen(hangUp: () => void): void {
    onAbort([this.#released.signal], hangUp);
  }

  /** Returns the outcome of the first copy that doesn't time out, or else the read's timeout. */
  async run(): Promise<OrFailed<Result>> {
    const parts = this.#parts;
    const { clock, random } = parts;
    const { awakeClock } = parts.scopes;
    const { history } = parts.responsiveness;
    const { kind, send } = this.#read;
    const { failure: timeout, afterMs, allowedMs } = this.#timeout;
    const startMs = clock.monotonicMs();
    const elapsedMs = () => afterMs + clock.monotonicMs() - startMs;
    const awakeStartMs = awakeClock.monotonicMs();
    const patienceMs = history.patienceMs(kind);
    const { responses } = history;
    const { signal } = this.#ended;
    const pacer = new Pacer({ clock, random }, { signal });
    // Cut off only a `refresh` when its patience ends. The last copy of a `read` gets its whole
    // timeout, as the retry that the copy replaces would.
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
      await pacer.pause();
      if (signal.aborted || !isWanted(parts, kind, this.#timeout)) break;
      const request = { send, giveUp: fail, signal, isCopy: true } as const;
      const copy = await sendOnce<OrFailed<Result>>(parts, request);
      if (signal.aborted) break;
      if (copy.failure?.reason !== 'timeout') return copy;
      retries += 1;
    }
    if (history.responses === responses) history.fellSilent();
    const repeated = { retries, forMs: awakeClock.monotonicMs() - awakeStartMs };
    return fail({ ...timeout, repeated });
  }

  /** Cancels the copies. */
  end(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#released.abort();
    this.#ended.abort();
  }
}

function fail(failure: RepeatedFailure): Failed {
  return { kind: 'failed', failure };
}
