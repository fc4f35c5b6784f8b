import { waitAs, withPatience } from '../runtime/patience.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { SharedCalls } from '../runtime/shared-calls.ts';
import type { Failure } from '../table/engine.ts';
import { errorOf } from '../table/failure.ts';
import { OUTAGE_MAX_MS, type Responded, type RetryLoop } from '../table/retry-loop.ts';
import type { RetryingClient } from '../table/retrying-client.ts';
import { deriveAbort } from '../util/abort.ts';
import type { Clock } from '../util/clock.ts';
import { HoldfastError } from '../util/errors.ts';
import { TIMEOUT_MS_MAX, type WaitOptions } from '../util/option-checks.ts';

/** Backoff after losing a race to another publisher. */
const BACKOFF = { firstMs: 40, longestMs: 1_000 };

/** The document that a call is about. */
interface Subject {
  readonly runtime: Runtime;
  readonly title: string;
}

/**
 * Runs a call that has several steps under one `timeoutMs` and `signal`. The caller's signal ends
 * the call at once. That, closing, and the end of the invocation keep the next step from starting.
 */
export async function inSteps<Result>(
  subject: Subject,
  { timeoutMs, signal }: WaitOptions,
  call: (patience: Patience) => Promise<Result>,
): Promise<Result> {
  const { runtime, title } = subject;
  const end = deriveAbort(runtime.closing, runtime.client.invocations.current?.ended);
  const start = (stop: AbortSignal) => {
    stop.throwIfAborted();
    return call(new Patience(subject, stop, timeoutMs));
  };
  try {
    // The steps keep the time, so that the program's own function is never cut short.
    return await withPatience(runtime, title, { signal }, start, end.signal);
  } finally {
    end.dispose();
  }
}

/** What is left of one caller's time. */
export class Patience {
  /** Aborts when nobody waits for the call any more. */
  readonly signal: AbortSignal;
  readonly #runtime: Runtime;
  readonly #title: string;
  readonly #clock: Clock;
  readonly #deadlineMs: number;
  readonly #table: RetryingClient;
  readonly #races: RetryLoop;

  constructor({ runtime, title }: Subject, signal: AbortSignal, timeoutMs = Infinity) {
    this.signal = signal;
    this.#runtime = runtime;
    this.#title = title;
    this.#clock = runtime.client.clock;
    this.#deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    this.#table = runtime.retrying(title, { outageMaxMs: OUTAGE_MAX_MS.try, signal });
    this.#races = this.#table.loop();
  }

  get leftMs(): number {
    return Math.max(0, this.#deadlineMs - this.#clock.monotonicMs());
  }

  /** Runs `work` after the earlier calls in a queue, or never if the caller has given up by then. */
  async inTurn<Result>(queue: SharedCalls, work: () => Promise<Result>): Promise<Result> {
    const { leftMs } = this;
    // Work that has started reports its own outcome, so the signal only ends the wait for the turn.
    const waiting = deriveAbort(this.signal);
    const caller = {
      signal: waiting.signal,
      timeoutMs: Number.isFinite(leftMs) ? leftMs : undefined,
      timedOut: () => this.#overtaken(),
      outageMaxMs: OUTAGE_MAX_MS.try,
    };
    try {
      return await queue.queue(caller, () => {
        waiting.dispose();
        return work();
      });
    } finally {
      waiting.dispose();
    }
  }

  /** Waits for reads that have retries of their own, at most one request longer than is left. */
  read<Result>(reading: Promise<Result>): Promise<Result> {
    const timeoutMs = this.leftMs + this.#runtime.client.requestTimeoutMs;
    if (timeoutMs > TIMEOUT_MS_MAX) return reading;
    return waitAs(this.#runtime, this.#title, { timeoutMs }, reading);
  }

  /** Sends a request. Repeats it after a failure only while there is time left. */
  send<Reply extends object>(request: () => Promise<Reply>): Promise<Responded<Reply>> {
    let failure: Failure | undefined;
    const giveUpIfLate = () => {
      if (failure !== undefined && this.leftMs === 0) throw errorOf(this.#title, failure);
    };
    return this.#table.send(async () => {
      giveUpIfLate();
      const reply = await request();
      failure = 'failure' in reply ? (reply.failure as Failure) : undefined;
      giveUpIfLate();
      return reply;
    });
  }

  /** Waits after losing a race to another publisher. Throws if the time is up. */
  async pauseAfterRace(): Promise<void> {
    const { leftMs } = this;
    const longestMs = Math.min(BACKOFF.longestMs, leftMs);
    const hasPaused = leftMs > 0 && (await this.#races.pause({ ...BACKOFF, longestMs }));
    this.signal.throwIfAborted();
    if (!hasPaused) throw this.#overtaken();
  }

  #overtaken(): HoldfastError {
    const message = `${this.#title}: other publishers kept coming first, and nothing was published`;
    return new HoldfastError('store-unavailable', message);
  }
}
