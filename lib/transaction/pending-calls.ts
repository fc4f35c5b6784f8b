import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '../util/clock.ts';
import { HoldfastError } from '../util/errors.ts';
import { yieldToEventLoop } from '../util/event-loop.ts';
import { watchUnhandledRejections } from '../util/rejections.ts';

/**
 * Microtasks without a call, after which the function's work counts as finished. A turn of the event
 * loop instead would hang under fake timers, and let virtual time pass. Functions that await all
 * their calls get the short wait.
 */
const QUIET_MICROTASKS = { awaited: 100, unawaited: 5_000 };

/** The run that a callback belongs to. Node restores it when it reports the callback's rejection. */
const RUNS = new AsyncLocalStorage<PendingCalls>();

/**
 * The calls that one run of a transaction's function makes. It may leave some unawaited, and the
 * commit must neither miss their writes nor overlook their failures.
 */
export class PendingCalls {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #pending = new Set<Promise<unknown>>();
  readonly #failures: { readonly error: unknown; readonly call: Pick<Tracked, 'isHandled'> }[] = [];
  #started = 0;
  #hasReturned = false;
  #isOver = false;
  /** The first failure that rules out a commit. */
  #fatal: { readonly error: unknown } | undefined;
  #stopWatching: (() => void) | undefined;

  /** @param signal makes all further calls fail */
  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
  }

  /** Runs the function, and waits for its calls and for those that they start. */
  async run<Value>(body: () => Promise<Value> | Value): Promise<Value> {
    try {
      const value = await this.#runToEnd(body);
      const unhandled = this.#failures.find(({ call }) => !call.isHandled);
      const failure = this.#fatal ?? unhandled;
      if (failure !== undefined) throw failure.error;
      return value;
    } finally {
      this.#isOver = true;
      // Node reports unhandled rejections at the end of a turn.
      if (this.#stopWatching !== undefined) void yieldToEventLoop().then(this.#stopWatching);
    }
  }

  /** Tracks an asynchronous call. Checks count as writes, because the commit depends on them. */
  track<Result>(kind: 'read' | 'write', start: () => Promise<Result>): Promise<Result> {
    if (this.#isOver) return Promise.reject(tooLate());
    const work = (async () => {
      this.#signal.throwIfAborted();
      return start();
    })();
    const ended: Promise<unknown> = work
      .catch((error: unknown) => {
        // The function can no longer choose something else in place of this write.
        if (kind === 'write' && this.#hasReturned) this.fail(error);
      })
      .then(() => this.#pending.delete(ended));
    this.#pending.add(ended);
    this.#started += 1;
    return this.#observe(work);
  }

  /** Runs a synchronous write. */
  write(work: () => void): void {
    if (this.#isOver) throw tooLate();
    this.#started += 1;
    try {
      this.#signal.throwIfAborted();
      work();
    } catch (error) {
      if (!this.#hasReturned) {
        this.#noteFailure(error, { isHandled: true });
        throw error;
      }
      // Nobody is left to catch it, so `transact` throws it.
      this.fail(error);
    }
  }

  /** Rules out a commit, even if the function handles the error. */
  fail(error: unknown): void {
    this.#fatal ??= { error };
  }

  #observe<Result>(work: Promise<Result>): Promise<Result> {
    const call: Tracked = { isHandled: false, follow: (next) => this.#observe(next) };
    const observed = new CallPromise(work, call);
    work.catch((error: unknown) => {
      // After the end, a failure is the program's again, and Node reports it unless it is handled.
      if (this.#isOver && !call.isHandled) throw error;
      if (!this.#isOver) this.#noteFailure(error, call);
    });
    return observed;
  }

  async #runToEnd<Value>(body: () => Promise<Value> | Value): Promise<Value> {
    let value: Value;
    try {
      const result = RUNS.run(this, body);
      value = isThenable(result) ? await result : result;
    } catch (error) {
      // A callback that goes on must not find the transaction closed, and throw because of that.
      await this.#drain();
      throw error;
    }
    await this.#drain();
    while (this.#stopWatching !== undefined) {
      const started = this.#started;
      await this.#nextTurn();
      if (started === this.#started) break;
      await this.#drain();
    }
    return value;
  }

  async #drain(): Promise<void> {
    this.#hasReturned = true;
    let microtasks = QUIET_MICROTASKS.awaited;
    let started: number;
    do {
      started = this.#started;
      if (this.#pending.size > 0) {
        microtasks = QUIET_MICROTASKS.unawaited;
        this.#watch();
      }
      await Promise.all(this.#pending);
      for (let count = 0; count < microtasks; count += 1) await undefined;
    } while (started !== this.#started);
  }

  #noteFailure(error: unknown, call: Pick<Tracked, 'isHandled'>): void {
    this.#failures.push({ error, call });
    this.#watch();
  }

  /**
   * In `forEach(async …)`, a callback's error goes to a promise that nobody has, and the rest of its
   * writes are missing. Only Node can tell that from an error that the callback has caught.
   */
  #watch(): void {
    this.#stopWatching ??= watchUnhandledRejections((reason) => {
      const isOfCallback = RUNS.getStore() === this && !this.#isOver;
      const isOwn = isOfCallback || this.#failures.some(({ error }) => error === reason);
      if (isOwn) this.fail(reason);
      return isOwn;
    });
  }

  /** The timer tells a virtual clock that work is left. */
  #nextTurn(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.startTimer(0, resolve);
      void yieldToEventLoop().then(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}

/** What the promise of a call reports. */
interface Tracked {
  /** True once the promise has a handler, or another promise that its failure passes on to. */
  isHandled: boolean;
  /** Takes the promise of a `then()` without such a handler. */
  readonly follow: <Next>(next: Promise<Next>) => Promise<Next>;
}

/** The promise of a call. Node never reports its rejection: the transaction does. */
class CallPromise<Result> extends Promise<Result> {
  readonly #call: Tracked;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  constructor(work: Promise<Result>, call: Tracked) {
    super((resolve, reject) => work.then(resolve, reject));
    super.then(undefined, () => undefined);
    this.#call = call;
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<Next = Result, Recovered = never>(
    onResult?: ((result: Result) => Next | PromiseLike<Next>) | null,
    onFailure?: ((error: unknown) => Recovered | PromiseLike<Recovered>) | null,
  ): Promise<Next | Recovered> {
    const next = super.then(onResult, onFailure);
    this.#call.isHandled = true;
    return typeof onFailure === 'function' ? next : this.#call.follow(next);
  }
}

function isThenable<Value>(value: Promise<Value> | Value): value is Promise<Value> {
  return typeof (value as Partial<Promise<Value>> | undefined)?.then === 'function';
}

function tooLate(): HoldfastError {
  const message = 'the function of this transaction has returned already: await everything in it';
  return Object.assign(new HoldfastError('invalid-argument', message), { argument: 'tx' });
}
