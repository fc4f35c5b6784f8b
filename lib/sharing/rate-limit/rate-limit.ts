import { checkName } from '../../runtime/options.ts';
import type { HoldfastInstance } from '../../runtime/runtime.ts';
import { type Runtime, runtimeOf } from '../../runtime/runtime.ts';
import { OUTAGE_MAX_MS, RetryLoop } from '../../table/retry-loop.ts';
import { sleep } from '../../util/clock.ts';
import { AcquireTimeoutError, HoldfastError, InvalidArgumentError } from '../../util/errors.ts';
import {
  checkKnown,
  checkSignal,
  checkWait,
  checkWhole,
  type WaitOptions,
} from '../../util/option-checks.ts';
import type { Bucket } from './bucket.ts';
import { Buckets } from './buckets.ts';

/** Options of {@link rateLimit}. */
export interface RateLimitOptions {
  /** Units that each key gains in `perMs`, at an even pace: 1 to 1,000,000,000. */
  readonly limit: number;
  /** Length of the period, in milliseconds: 1,000 to 86,400,000 (a day). */
  readonly perMs: number;
  /** Units that an idle key saves up, and can use at once. @default `limit` */
  readonly burst?: number | undefined;
}

/** Options of {@link RateLimit.tryTake}. */
export interface TryTakeOptions {
  /** Units to take, all or none: 1 to `burst`. @default 1 */
  readonly units?: number | undefined;
  /** Ends the call when it aborts. The call then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link RateLimit.take}. */
export interface TakeOptions extends TryTakeOptions, WaitOptions {}

/** Result of {@link RateLimit.tryTake}. */
export interface RateLimitResult {
  /** True if the units were taken. */
  readonly allowed: boolean;
  /** Time before which another try is useless, in whole milliseconds. 0 if it was allowed. */
  readonly retryAfterMs: number;
  /** Units that the key has left, as far as this process knows. */
  readonly remaining: number;
}

const DAY_MS = 86_400_000;
/** Leaves room for the longest namespace and name within DynamoDB's 2,048 bytes. */
const KEY_BYTES_MAX = 800;
/** Bounds the time for which the reservations of callers that have died can block a key. */
const RESERVATION_MS_MAX = 60_000;
/** Spreads waiters without a reservation, which are all told the same time. */
const POLLING = { firstMs: 250, longestMs: 10_000 };

/**
 * Creates a rate limit with a token bucket for each key, shared by all processes. It needs no
 * background work, so it suits Lambda functions. Sends no requests.
 *
 * Calls for one key that start and end within any `t` milliseconds get at most
 * `burst + (t + 2e) * limit / perMs` units. `e` is the error of the callers' clocks, and at most
 * 2 s plus `requestTimeoutMs` however wrong they are.
 *
 * @param name any string of 1 to 1,024 bytes
 * @throws `invalid-argument`
 * @example
 * ```ts
 * const logins = rateLimit(holdfast, 'logins', { limit: 5, perMs: 60_000 });
 * const { allowed, retryAfterMs } = await logins.tryTake('user/7');
 * ```
 */
export function rateLimit(
  holdfast: HoldfastInstance,
  name: string,
  options: RateLimitOptions,
): RateLimit {
  checkName(name);
  checkKnown(options, ['limit', 'perMs', 'burst']);
  const { limit, perMs, burst = limit } = options;
  checkWhole('limit', limit, 1, 1e9);
  checkWhole('perMs', perMs, 1_000, DAY_MS);
  // A year's worth keeps all times exact.
  checkWhole('burst', burst, 1, Math.floor((366 * DAY_MS * limit) / perMs));
  return new RateLimit(runtimeOf(holdfast), name, { limit, perMs, burst });
}

/** A rate limit that all processes share. Create it with {@link rateLimit}. */
export class RateLimit {
  readonly #runtime: Runtime;
  readonly #name: string;
  /** For error messages. Leaves out the key, which may be a secret or personal data. */
  readonly #title: string;
  readonly #burst: number;
  readonly #unitUs: number;
  readonly #refillUs: number;

  /** @internal */
  constructor(
    runtime: Runtime,
    name: string,
    { limit, perMs, burst }: Record<keyof RateLimitOptions, number>,
  ) {
    this.#runtime = runtime;
    this.#name = name;
    this.#title = `rate limit '${name}'`;
    this.#burst = burst;
    this.#unitUs = (1_000 * perMs) / limit;
    this.#refillUs = Math.max(1, Math.round(burst * this.#unitUs));
  }

  /**
   * Takes units if the key has them now. A denied call takes nothing.
   *
   * An allowed call typically costs one write. A denied one costs no request if this process has
   * already seen that the key is used up. A process that keeps losing the units to others backs
   * off for up to 4 s, which `retryAfterMs` includes.
   *
   * @param key such as a user's id: up to 800 bytes. Calls without one share a bucket.
   * @throws the signal's reason; `invalid-argument`; `store-unavailable`; `table-missing`;
   *   `access-denied`; `closed`
   */
  async tryTake(key = '', options: TryTakeOptions = {}): Promise<RateLimitResult> {
    checkKnown(options, ['units', 'signal']);
    checkSignal(options.signal);
    const bucket = this.#bucketOf(key);
    const size = this.#sizeOf(options);
    const { closing } = this.#runtime;
    const { invocations, requestTimeoutMs } = this.#runtime.client;
    // Also bounds the time behind other calls of this process, each of which may retry.
    const { signal, dispose } = invocations.deadline(
      OUTAGE_MAX_MS.try + 3 * requestTimeoutMs,
      () => retry.outage ?? new HoldfastError('store-unavailable', `${this.#title}: timed out`),
      options.signal,
      closing,
    );
    const retry: RetryLoop = new RetryLoop(
      this.#runtime.client,
      this.#title,
      OUTAGE_MAX_MS.try,
      signal,
    );
    const request = { ...size, reserveUntilMs: -Infinity, coolsDown: true, retry, signal };
    const { isTaken, dueInUs, retryInUs } = await bucket.take(request).finally(dispose);
    const leftUs = isTaken ? -dueInUs : size.costUs - retryInUs;
    return {
      allowed: isTaken,
      retryAfterMs: Math.ceil(retryInUs / 1_000),
      remaining: Math.max(0, Math.min(this.#burst - 1, Math.floor(leftUs / this.#unitUs))),
    };
  }

  /**
   * Waits until the key has the units, and takes them.
   *
   * Reserves them up to a minute ahead with one write, so callers of all processes are served in
   * FIFO order. A reservation can't be returned, so a call with a `signal` polls instead.
   *
   * @param key as for {@link tryTake}
   * @throws `acquire-timeout`, as soon as it is clear that the units come too late for `timeoutMs`
   *   or for the Lambda invocation; otherwise as {@link tryTake}
   */
  async take(key = '', options: TakeOptions = {}): Promise<void> {
    checkWait(options, 'units');
    const bucket = this.#bucketOf(key);
    const size = this.#sizeOf(options);
    const { closing } = this.#runtime;
    const { invocations, clock, requestTimeoutMs } = this.#runtime.client;
    const timeoutMs = invocations.limitMs(options.timeoutMs);
    const endMs = clock.monotonicMs() + (timeoutMs ?? Infinity);
    const timeout = (cause?: HoldfastError) =>
      new AcquireTimeoutError(this.#title, timeoutMs ?? 0, undefined, cause);
    // A request that is under way may finish, so even the shortest timeout gets available units.
    const { signal, dispose } = invocations.deadline(
      timeoutMs === undefined ? undefined : timeoutMs + requestTimeoutMs,
      () => timeout(retry.outage),
      options.signal,
      closing,
    );
    const retry: RetryLoop = new RetryLoop(
      this.#runtime.client,
      this.#title,
      OUTAGE_MAX_MS.wait,
      signal,
    );
    const polling = new RetryLoop(this.#runtime.client, this.#title, { backoff: POLLING });
    const aheadMs = options.signal === undefined ? RESERVATION_MS_MAX : 0;
    try {
      while (true) {
        const reserveUntilMs = Math.min(endMs, clock.monotonicMs() + aheadMs);
        const request = { ...size, reserveUntilMs, coolsDown: false, retry, signal };
        const { isTaken, dueInUs } = await bucket.take(request);
        retry.progressed();
        const dueInMs = Math.ceil(dueInUs / 1_000);
        if (isTaken) {
          if (dueInMs > 0) await sleep(clock, dueInMs, signal);
          return signal.throwIfAborted();
        }
        const leftMs = endMs - clock.monotonicMs();
        if (dueInMs > leftMs) throw timeout();
        const pauseMs = dueInMs - aheadMs + polling.nextPauseMs();
        await sleep(clock, Math.min(pauseMs, leftMs), signal);
      }
    } finally {
      dispose();
    }
  }

  #bucketOf(key: string): Bucket {
    if (typeof key !== 'string' || Buffer.byteLength(key) > KEY_BYTES_MAX) {
      const expected = `a string of up to ${KEY_BYTES_MAX} bytes; options come second`;
      throw new InvalidArgumentError('key', expected, key);
    }
    return Buckets.of(this.#runtime).get(this.#name, key, this.#refillUs);
  }

  #sizeOf({ units = 1 }: TryTakeOptions): { readonly costUs: number; readonly refillUs: number } {
    checkWhole('units', units, 1, this.#burst);
    // Rounded down, or the last unit of a burst would not fit.
    return { costUs: Math.max(1, Math.floor(units * this.#unitUs)), refillUs: this.#refillUs };
  }
}
