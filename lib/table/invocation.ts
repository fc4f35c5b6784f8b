import { AsyncLocalStorage } from 'node:async_hooks';
import type { DerivedAbort } from '../util/abort.ts';
import type { Clock } from '../util/clock.ts';
import { deriveDeadline } from '../util/clock.ts';
import { ClosedError, InvalidArgumentError } from '../util/errors.ts';

/** The part of a Lambda handler's `context` that Holdfast uses. */
export interface InvocationContext {
  /** Milliseconds until Lambda ends the invocation. */
  getRemainingTimeInMillis(): number;
}

export function isContext(value: unknown): value is InvocationContext {
  return typeof (value as InvocationContext | undefined)?.getRemainingTimeInMillis === 'function';
}

/** Behavior of the platform between invocations. */
export interface Platform {
  /** Invocations overlap and the process is never frozen, as on Lambda Managed Instances. */
  readonly overlaps: boolean;
  /** The process may be one of several copies of a snapshot, as with SnapStart. */
  readonly snapshots: boolean;
}

/** Waits end this long before the deadline, so that the handler can still respond. */
const MARGIN_MS = 500;
/** Time before the deadline that is never used, even by calls that start within the margin. */
export const RESERVE_MS = { wait: 200, request: 50 } as const;

/** Invocation of the running code, for each instance. Shared: every storage slows all promises. */
const SCOPES = new AsyncLocalStorage<ReadonlyMap<Invocations, Invocation>>();
/** Set in work that several invocations may wait for. */
const WITHOUT_DEADLINE = new AsyncLocalStorage<true>();

/** One invocation of a function: its deadline, and the work that must finish before it returns. */
export class Invocation {
  /** Counts the invocations of an instance, from 1. */
  readonly number: number;
  /** True inside `holdfast.handler`. Timers may then run until {@link ended}. */
  readonly isWrapped: boolean;
  /** True once the wrapper has returned. */
  hasReturned = false;
  readonly #clock: Clock;
  readonly #deadlineMs: number;
  readonly #end = new AbortController();
  readonly #work = new Set<Promise<unknown>>();

  /** @throws `invalid-argument` */
  constructor(clock: Clock, context: InvocationContext, number: number, isWrapped: boolean) {
    const leftMs = isContext(context) ? context.getRemainingTimeInMillis() : Number.NaN;
    if (!Number.isFinite(leftMs)) {
      throw new InvalidArgumentError('context', "a Lambda handler's context", context);
    }
    this.number = number;
    this.isWrapped = isWrapped;
    this.#clock = clock;
    this.#deadlineMs = clock.monotonicMs() + leftMs;
  }

  /** Aborts with `closed` when a wrapped handler has returned, thrown or reached its deadline. */
  get ended(): AbortSignal {
    return this.#end.signal;
  }

  /** Milliseconds until the deadline, or 0. */
  remainingMs(): number {
    return Math.max(0, this.#deadlineMs - this.#clock.monotonicMs());
  }

  /** Makes a wrapped handler wait for `work` before it returns. */
  track(work: Promise<unknown>): void {
    this.#work.add(work);
    const forget = () => this.#work.delete(work);
    work.then(forget, forget);
  }

  /** Aborts {@link ended}, and waits for tracked work, including any that the abort starts. */
  async end(): Promise<void> {
    this.#end.abort(new ClosedError('the invocation is over'));
    while (this.#work.size > 0) await Promise.allSettled(this.#work);
  }
}

/** The invocations of one instance. In a long-running process there are none, and no deadlines. */
export class Invocations {
  platform: Platform;
  /**
   * Grows whenever the process may have been frozen. Both clocks may have stopped, so anything
   * cached under a smaller count has an unknown age.
   */
  thaws = 0;
  /**
   * Grows whenever the process may have been restored from a snapshot. Other copies may have
   * anything that was reserved under a smaller count.
   */
  restores = 0;
  /** Called after {@link thaws} and {@link restores} have changed, before the handler runs. */
  readonly thawListeners = new Set<() => void>();
  readonly #clock: Clock;
  readonly #isLambda: boolean;
  /** Wrapped invocations that have neither returned nor timed out. */
  readonly #running = new Map<Invocation, InvocationContext>();
  /** Invocation of code that has no asynchronous context, such as a listener of an old emitter. */
  #fallback: Invocation | undefined;
  #count = 0;

  constructor(clock: Clock, isLambda = false, platform = { overlaps: false, snapshots: false }) {
    this.#clock = clock;
    this.#isLambda = isLambda;
    this.platform = platform;
  }

  /** The invocation that the calling code belongs to. */
  get current(): Invocation | undefined {
    const own = SCOPES.getStore()?.get(this);
    // A worker loop keeps the context of the invocation that started it, and serves later ones.
    const isLive = own && (own.isWrapped ? !own.hasReturned : own.remainingMs() > 0);
    return isLive ? own : this.#fallback;
  }

  /** True while a wrapped handler runs, so that the process is not about to be frozen. */
  get isRunning(): boolean {
    return this.#running.size > 0;
  }

  /**
   * Shortens a timeout so that it ends before the current invocation does. A call within the last
   * half second gets half of the rest, so the records of a batch that follow a busy one still work.
   */
  limitMs<Timeout extends number | undefined>(
    timeoutMs: Timeout,
    reserveMs: number = RESERVE_MS.wait,
  ): Timeout | number {
    const leftMs = this.current?.remainingMs() ?? 0;
    // Code that runs after the deadline was evidently not stopped by it.
    if (leftMs === 0 || WITHOUT_DEADLINE.getStore()) return timeoutMs;
    const allowedMs = Math.floor(Math.max(leftMs - MARGIN_MS, (leftMs - reserveMs) / 2, 0));
    return Math.min(timeoutMs ?? allowedMs, allowedMs);
  }

  /**
   * Starts the deadline of a wait. It aborts with the error from `makeReason` after
   * {@link limitMs}, with any of `parents`, and when a wrapped handler returns. Dispose of it.
   */
  deadline(
    timeoutMs: number | undefined,
    makeReason: (timeoutMs: number) => Error,
    ...parents: readonly (AbortSignal | undefined)[]
  ): DerivedAbort {
    const limitMs = this.limitMs(timeoutMs);
    return deriveDeadline(this.#clock, limitMs, makeReason, ...parents, this.current?.ended);
  }

  /** Starts work that is shared between invocations. Each caller limits its own wait for it. */
  withoutDeadline<Result>(work: () => Result): Result {
    return this.current === undefined ? work() : WITHOUT_DEADLINE.run(true, work);
  }

  /** Starts an invocation whose end is not reported. Has no effect inside a wrapped handler. */
  begin(context: InvocationContext): void {
    const invocation = this.#create(context, false);
    if (this.current?.isWrapped) return;
    this.#fallback = invocation;
    if (this.platform.overlaps) SCOPES.enterWith(this.#scopesWith(invocation));
    else if (!this.isRunning) this.#thaw();
  }

  /** Runs a handler as an invocation, and then waits up to `cleanupMs` for its tracked work. */
  async run<Result>(
    context: InvocationContext,
    handler: () => Result,
    cleanupMs: number,
  ): Promise<Awaited<Result>> {
    const invocation = this.#create(context, true);
    // Middleware may have responded for a handler that timed out, which was then frozen.
    for (const [earlier, itsContext] of this.#running) {
      if (itsContext.getRemainingTimeInMillis() <= 0) this.#timeOut(earlier);
    }
    if (this.#isLambda && !this.platform.overlaps && !this.isRunning) {
      this.#fallback = invocation;
      this.#thaw();
    }
    this.#running.set(invocation, context);
    // Managed Instances let a handler run on after its timeout. It must not keep its locks forever.
    let timer = this.#clock.startTimer(invocation.remainingMs(), () => this.#timeOut(invocation));
    try {
      return await SCOPES.run(this.#scopesWith(invocation), handler);
    } finally {
      timer.cancel();
      const waitMs = Math.min(cleanupMs, invocation.remainingMs() - RESERVE_MS.request);
      await new Promise<void>((resolve) => {
        timer = this.#clock.startTimer(waitMs, resolve, { keepsProcessAlive: true });
        void this.#end(invocation).then(resolve);
      });
      timer.cancel();
      invocation.hasReturned = true;
      this.#running.delete(invocation);
      if (this.#fallback === invocation) this.#fallback = undefined;
    }
  }

  #timeOut(invocation: Invocation): void {
    this.#running.delete(invocation);
    void this.#end(invocation);
  }

  /** Ends an invocation in its own scope, so that it waits for the cleanup that this starts. */
  #end(invocation: Invocation): Promise<void> {
    return SCOPES.run(this.#scopesWith(invocation), () => invocation.end());
  }

  #create(context: InvocationContext, isWrapped: boolean): Invocation {
    this.#count += 1;
    return new Invocation(this.#clock, context, this.#count, isWrapped);
  }

  #scopesWith(invocation: Invocation): ReadonlyMap<Invocations, Invocation> {
    return new Map(SCOPES.getStore()).set(this, invocation);
  }

  #thaw(): void {
    // A snapshot is taken after initialization, which may have called the handler to warm it up.
    if (this.#isLambda && (this.thaws === 0 || this.platform.snapshots)) this.restores += 1;
    this.thaws += 1;
    for (const listener of this.thawListeners) listener();
  }
}
