import { holdsAround } from '../hold/body.ts';
import type { Hold } from '../hold/hold.ts';
import type { LeaseOptions } from '../hold/holdable.ts';
import { holdsOf } from '../hold/holds.ts';
import { NEVER } from '../hold/rows.ts';
import { checkName } from '../runtime/options.ts';
import type { HoldfastInstance } from '../runtime/runtime.ts';
import { type Runtime, runtimeOf } from '../runtime/runtime.ts';
import type { ItemAddress } from '../table/engine.ts';
import type { RetryingClient } from '../table/retrying-client.ts';
import { raceAbort } from '../util/abort.ts';
import { AcquireTimeoutError, HoldfastError, InvalidArgumentError } from '../util/errors.ts';
import { checkNumber, checkWait } from '../util/option-checks.ts';
import { warn } from '../util/warn.ts';
import { digestOf } from './fingerprint.ts';
import { JobRunner } from './job-runner.ts';
import { outcomeOf, parseResult } from './outcome.ts';
import { recordClient } from './records.ts';
import { putResult, type Result, resultOf, type Success, supersedes } from './rows.ts';

/** Options of {@link once}. */
export interface OnceOptions extends Pick<LeaseOptions, 'leaseMs'> {
  /**
   * Time for which later callers get the result, too, in milliseconds, accurate to two seconds.
   * With 0, only callers that were waiting get it. With `Infinity`, the function never runs again.
   *
   * @default 86400000 (one day)
   */
  readonly keepMs?: number | undefined;
  /**
   * Payload that the key stands for, as JSON or bytes. If the key has a result for another payload,
   * the call throws `fingerprint-mismatch`. Only a hash is stored.
   */
  readonly fingerprint?: unknown;
  /**
   * Longest time to wait for another caller's run, in milliseconds. Doesn't limit the caller's own.
   *
   * @default no limit; in Lambda, until shortly before the invocation's deadline
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Ends this caller's wait, with the signal's reason. The function continues for other callers.
   */
  readonly signal?: AbortSignal | undefined;
}

type Work = (hold: Hold) => unknown;

const KIND = 'once';
const FIRST_POLL_MS = 20;
const DAY_MS = 24 * 60 * 60 * 1_000;

/** Calls of this process that are in flight. */
const IN_FLIGHT = new WeakMap<Runtime, Map<string, Promise<Success>>>();

/**
 * Runs `fn` in a single process, and returns nothing. With `ignoreResult`, a result that can't be
 * stored is no error, so `fn` may return anything.
 */
export function once(
  holdfast: HoldfastInstance,
  key: string,
  fn: (hold: Hold) => unknown,
  options: OnceOptions & { readonly ignoreResult: true },
): Promise<void>;
/**
 * Runs `fn` in a single process, and returns its result in all processes that call with the same
 * key. Later callers get the result, too, until `keepMs` has passed. If `fn` throws, everyone who
 * waits gets the error, and the next call tries again.
 *
 * If the process that runs `fn` dies, the function of another caller runs after its lease. So `fn`
 * can start more than once: make it harmless to repeat, or use `hold.fence()` for its writes.
 *
 * Costs one read if there is a result, and two reads and three writes to run the function.
 *
 * @param key any string of 1 to 1,024 bytes
 * @param fn its result is converted to JSON and back, even in this process: at most 300 KB
 * @throws the error of `fn`, which in other processes is an `Error` with the same name and message;
 *   `result-not-stored` if `fn` succeeded, and so won't run again, but returned something else;
 *   `fingerprint-mismatch`; `acquire-timeout` if another caller's run takes too long;
 *   the signal's reason; `already-held` if `fn` calls `once` with its own key;
 *   `invalid-argument`; `store-unavailable`; `table-missing`; `access-denied`; `closed`
 * @example
 * ```ts
 * // One request to the API in 50 minutes, no matter how many instances there are.
 * const token = await once(holdfast, 'api-token', fetchToken, { keepMs: 50 * 60_000 });
 * ```
 */
export function once<Value>(
  holdfast: HoldfastInstance,
  key: string,
  fn: (hold: Hold) => Promise<Value> | Value,
  options?: OnceOptions,
): Promise<Value>;
export async function once(
  holdfast: HoldfastInstance,
  key: string,
  fn: Work,
  options: CallOptions = {},
): Promise<unknown> {
  const success = await runOnce(holdfast, key, fn, options);
  return options.ignoreResult ? undefined : parseResult(key, success);
}

interface CallOptions extends OnceOptions {
  readonly ignoreResult?: boolean;
}

/** Like {@link once}, but returns the result as it is stored. */
export async function runOnce(
  holdfast: HoldfastInstance,
  key: string,
  fn: Work,
  options: CallOptions,
): Promise<Success> {
  checkName(key);
  if (typeof fn !== 'function') throw new InvalidArgumentError('fn', 'a function', fn);
  checkWait(options, 'keepMs', 'leaseMs', 'fingerprint', 'ignoreResult');
  checkNumber('keepMs', options.keepMs, 0, Number.POSITIVE_INFINITY);
  const { signal, timeoutMs } = options;
  const digest = options.fingerprint === undefined ? undefined : digestOf(options.fingerprint);
  signal?.throwIfAborted();
  const runtime = runtimeOf(holdfast);
  if (holdsAround(holdsOf(runtime).row({ kind: KIND, name: key })).length > 0) {
    const why = 'the function that runs under this key asks for its own result';
    throw new HoldfastError('already-held', `once '${key}': ${why}`);
  }
  const inFlight = IN_FLIGHT.get(runtime) ?? new Map<string, Promise<Success>>();
  IN_FLIGHT.set(runtime, inFlight);
  // A call of another invocation has another deadline, and its hold ends with that invocation.
  const id = JSON.stringify([key, digest, timeoutMs, runtime.client.invocations.current?.number]);
  const start = () => new SharedCall({ ...options, runtime, key, fn, digest }).finish();
  const work = inFlight.get(id) ?? start().finally(() => inFlight.delete(id));
  inFlight.set(id, work);
  return signal === undefined ? work : raceAbort(work, signal, () => undefined);
}

interface Call extends CallOptions {
  readonly runtime: Runtime;
  readonly key: string;
  readonly fn: Work;
  readonly digest: string | undefined;
}

/** Gets the result for equal calls of this process, from its own run or from another process. */
class SharedCall {
  readonly #call: Call;
  readonly #name: string;
  readonly #table: RetryingClient;
  readonly #address: ItemAddress;
  /** Token of the result that was recorded when this call began. */
  #since = 0;
  /** The run that failed in this process. The table only keeps its error's name and message. */
  #failed: { readonly token: number; readonly error: unknown } | undefined;

  constructor(call: Call) {
    this.#call = call;
    this.#name = `once '${call.key}'`;
    const resource = { kind: KIND, name: call.key, part: 'result' };
    this.#table = recordClient(call.runtime, resource);
    this.#address = call.runtime.client.addressOf(resource);
  }

  #readResult(): Promise<Result | undefined> {
    return this.#table.read(this.#address, resultOf);
  }

  async finish(): Promise<Success> {
    const first = await this.#readResult();
    this.#since = first?.token ?? 0;
    const result = this.#applies(first) ? first : await this.#runOrWait();
    const { outcome, token } = result;
    if (outcome.kind === 'threw') {
      if (token === this.#failed?.token) throw this.#failed.error;
      throw Object.assign(new Error(outcome.message), { name: outcome.name });
    }
    if (!this.#isForOtherPayload(result)) return outcome;
    const why =
      'the key was already used with another fingerprint. Use a new key for a new payload';
    throw new HoldfastError('fingerprint-mismatch', `${this.#name}: ${why}`);
  }

  async #runOrWait(): Promise<Result> {
    const { runtime, key, timeoutMs, leaseMs } = this.#call;
    let heldBy: string | undefined;
    const limitMs = runtime.client.invocations.limitMs(timeoutMs) ?? Infinity;
    const timeout = () => new AcquireTimeoutError(this.#name, limitMs, heldBy);
    const deadline = runtime.client.invocations.deadline(timeoutMs, timeout, runtime.closing);
    const runner = new JobRunner(holdsOf(runtime), { kind: KIND, name: key }, deadline.signal);
    try {
      while (true) {
        const attempt = await runner.tryRun({ leaseMs }, (hold) => this.#run(hold));
        if (attempt.kind === 'busy') {
          heldBy = attempt.holder?.label;
          await runner.waitFor(attempt.holder?.token, FIRST_POLL_MS);
        }
        const last = attempt.kind === 'ran' ? attempt.value : await this.#readResult();
        if (this.#applies(last)) return last;
        deadline.signal.throwIfAborted();
      }
    } catch (error) {
      // The time may have run out before the first response showed the holder.
      throw error instanceof AcquireTimeoutError ? timeout() : error;
    } finally {
      deadline.dispose();
    }
  }

  /** Runs the function under the lock, and returns the result that is recorded afterwards. */
  async #run(hold: Hold): Promise<Result | undefined> {
    const { runtime, fn, digest, keepMs = DAY_MS } = this.#call;
    const { time } = runtime.client;
    const { token } = hold;
    // Another run may have ended before this process got the lock.
    const before = await this.#readResult();
    if (this.#applies(before)) return before;
    // If reading the record took long, the lock may be lost and another process may run by now.
    hold.throwIfEnded();
    const outcome = await outcomeOf(
      () => fn(hold),
      this.#call.ignoreResult ? undefined : warnOfLoss,
    );
    if (outcome.kind === 'threw') {
      // The run was interrupted, not completed, so another caller's function has to run.
      if (hold.signal.aborted) throw hold.signal.reason;
      this.#failed = { token, error: outcome.error };
    }
    // The table's time is forgotten during a long run without requests. A read brings it back.
    if (!time.isKnown) await this.#readResult();
    const isKept = outcome.kind !== 'threw' && keepMs > 0;
    const until = isKept ? Math.min(time.latest() + Math.ceil(keepMs), 1_000 * NEVER) : 0;
    return this.#store({ token, until, outcome, fingerprint: digest }, before);
  }

  async #store(own: Result, seen: Result | undefined): Promise<Result | undefined> {
    const { time } = this.#call.runtime.client;
    const put = putResult(this.#address, own, seen, time.latest());
    const { kind, row } = await this.#table.write(put, resultOf);
    if (kind === 'applied') return row;
    const recorded = row ?? (await this.#readResult());
    const isReplaceable = recorded === undefined || supersedes(own, recorded, time.now().earliest);
    return isReplaceable ? this.#store(own, recorded) : recorded;
  }

  /** True if this call ends with the result, instead of running the function. */
  #applies(result: Result | undefined): result is Result {
    if (result === undefined) return false;
    if (result.outcome.kind === 'threw' && this.#isForOtherPayload(result)) return false;
    // A run with a larger token ended after this call began, so its result is fresh enough.
    return result.token > this.#since || this.#call.runtime.client.time.latest() < result.until;
  }

  #isForOtherPayload({ fingerprint }: Result): boolean {
    const { digest } = this.#call;
    return digest !== undefined && fingerprint !== undefined && fingerprint !== digest;
  }
}

function warnOfLoss(description: string): void {
  // Without indexes, so that a long list causes one warning.
  const part = description.replace(/\.\d+\b/g, '[]');
  warn('HOLDFAST_LOSSY_RESULT', `once() stores results as JSON, which loses data: ${part}`);
}
