import { checkName } from '../runtime/options.ts';
import { retryInTurn } from '../runtime/retry-turns.ts';
import type { Call, CallTerms } from '../scope/call.ts';
import { Callback } from '../scope/callback.ts';
import type { PlainItem } from '../table/codec.ts';
import { isOutage } from '../table/failure.ts';
import { digestOf } from '../table/fingerprint.ts';
import { withoutDeprecated } from '../util/deprecated.ts';
import { HoldfastError, InvalidArgumentError } from '../util/errors.ts';
import {
  checkNumber,
  checkWait,
  WAIT_OPTIONS,
  type WaitOptions,
  warnUnknown,
} from '../util/option-checks.ts';
import { warn } from '../util/warn.ts';
import { Attempts } from './attempts.ts';
import { DEPRECATED_OPTIONS, type DeprecatedTransactOptions, fenced } from './deprecated.ts';
import { nameOf, OutcomeUnknownError } from './errors.ts';
import type { Fences } from './fences.ts';
import { Intent } from './intent.ts';
import { Marker } from './marker.ts';
import type { Committed } from './marker-rows.ts';
import { readTogether } from './native.ts';
import { PendingCalls } from './pending-calls.ts';
import { Releases } from './releases.ts';
import { newId } from './requests.ts';
import { shown } from './rows.ts';
import type { TransactionRuntime } from './runtime.ts';
import type { Tables } from './tables.ts';
import type { ItemKey, Transaction } from './transaction.ts';

/** Options of {@link Transactions.transact}. */
export interface TransactOptions extends DeprecatedTransactOptions {
  /**
   * Idempotency key, 1 to 1,024 bytes. The transaction is applied only once for each key, no matter
   * how often and in which process it runs. Later calls return the first result, which must be
   * data: JSON, sets, maps, dates and bytes. Keys are remembered for a day.
   *
   * @default none: each call is a transaction of its own
   */
  readonly key?: string | undefined;

  /**
   * The payload that `key` stands for: any JSON value, or bytes. If the key was committed with
   * another one, the call throws `fingerprint-mismatch`. Only a hash is stored.
   *
   * @default none: nothing is compared
   */
  readonly fingerprint?: unknown;

  /**
   * Number of times that the function may run because of conflicts: 1 to 10,000.
   *
   * @default 500
   */
  readonly maxAttempts?: number | undefined;

  /**
   * Longest time for all attempts, in milliseconds. The first one gets at least `requestTimeoutMs`,
   * so 0 means one attempt.
   *
   * @default no limit; in Lambda, until shortly before the deadline
   */
  readonly timeoutMs?: number | undefined;

  /** Ends the call with the signal's reason, unless the transaction is committed already. */
  readonly signal?: AbortSignal | undefined;
}

const NESTED =
  "transact() inside a transaction's function commits by itself, and again in each attempt of the " +
  'outer one: pass `tx` on instead';

const DEFAULT_MAX_ATTEMPTS = 500;

const TRANSACT: CallTerms<unknown> = {
  kind: 'commit',
  name: 'transaction',
  timedOut: (ms) =>
    new HoldfastError('transaction-timeout', `the transaction was not committed within ${ms} ms`),
};
/** Work that `close()` waits for may need these calls to finish. */
const WHILE_CLOSING = { name: 'transaction', worksWhile: 'closing' } as const;

/**
 * Runs transactions over the items of your tables. Create it with `transactions()`.
 *
 * Transactions are strictly serializable: they have the same effect as if they ran one after
 * another. Each is applied completely and once, or not at all, even if responses are lost, requests
 * arrive late or the process dies. Writes by other programs are noticed if they change a value that
 * was read, or the attribute `_v`.
 */
export class Transactions {
  readonly #runtime: TransactionRuntime;
  readonly #tables: Tables;
  readonly #fences: Fences;

  /** @internal */
  constructor(runtime: TransactionRuntime, tables: Tables, fences: Fences) {
    this.#fences = fences;
    this.#runtime = runtime;
    this.#tables = tables;
  }

  /**
   * Runs `body`, then commits all of its writes in one request. If another program changed an item
   * that `body` has read, runs it again. So use `tx.onCommit` for effects outside of the tables.
   *
   * If this throws, the transaction had no effect and never will. The only exception is
   * {@link OutcomeUnknownError}.
   *
   * To read N items and write some of them costs N read units and 2 (N + 1) write units.
   *
   * @throws the error of `body`; {@link TransactionConflictError}; {@link OutcomeUnknownError};
   *   {@link CheckFailedError}; {@link FenceLostError}; {@link TransactionTooLargeError};
   *   `fingerprint-mismatch`; `invalid-argument`; `transaction-timeout`; the signal's reason;
   *   `native-unsupported`; `store-unavailable`; `table-missing`; `access-denied`; `closed`
   * @example
   * ```ts
   * const { value } = await shop.transact(async (tx) => {
   *   const item = await tx.get<Stock>('stock', { sku: 'tea' });
   *   if (!item || item.left < 1) throw new Error('sold out');
   *   tx.update('stock', { sku: 'tea' }, { set: { left: item.left - 1 } });
   *   return item.left - 1;
   * });
   * ```
   */
  async transact<Value>(
    body: (tx: Transaction) => Promise<Value> | Value,
    options: TransactOptions = {},
  ): Promise<Committed<Value>> {
    const current = withoutDeprecated(options, ...DEPRECATED_OPTIONS);
    checkWait(current, 'key', 'fingerprint', 'maxAttempts');
    const { key = options.idempotencyKey, onRetry } = options;
    const guarded = fenced(body, options.fence);
    const { signal, timeoutMs, maxAttempts = DEFAULT_MAX_ATTEMPTS } = options;
    if (key !== undefined) checkName(key);
    checkNumber('maxAttempts', maxAttempts, 1, 10_000, true);
    const fingerprint =
      options.fingerprint === undefined ? undefined : digestOf(options.fingerprint);
    if (fingerprint !== undefined && key === undefined) {
      throw new InvalidArgumentError('key', 'the key that the fingerprint belongs to', key);
    }
    if (key === undefined && PendingCalls.isInside) warn('HOLDFAST_NESTED_TRANSACTION', NESTED);
    const releases = new Releases();
    const caller = releases.follow(signal);
    const parts = { runtime: this.#runtime, tables: this.#tables, fences: this.#fences, releases };
    const commit = (call: Call) => {
      const shared = { ...parts, onRetry, maxAttempts, call };
      const intent = new Intent(shared, { body: guarded, key, fingerprint });
      const run = async (callback: Callback<unknown>) =>
        intent.announce(await new Attempts(shared, intent).run(callback));
      return Callback.nest(run, { isTransaction: true });
    };
    try {
      signal?.throwIfAborted();
      return await this.#runtime.call(TRANSACT, { timeoutMs, signal: caller.signal }, commit);
    } finally {
      caller.dispose();
    }
  }

  /**
   * Reads up to 100 different items as they were at the same moment. Costs two read units for each
   * 4 KB of each item.
   *
   * @returns the items in the order of `keys`, with `undefined` for those that do not exist
   * @throws `invalid-argument`; `native-unsupported`; `store-unavailable`; `table-missing`;
   *   `access-denied`; `closed`
   */
  read(keys: readonly ItemKey<object>[], options?: WaitOptions): Promise<(PlainItem | undefined)[]>;
  /** Reads items of a type of yours. The type is not checked. */
  read<Item extends object = PlainItem>(
    keys: readonly ItemKey<object>[],
    options?: WaitOptions,
  ): Promise<(Item | undefined)[]>;
  async read(
    keys: readonly ItemKey<object>[],
    options?: WaitOptions,
  ): Promise<(PlainItem | undefined)[]> {
    warnUnknown('read()', options, WAIT_OPTIONS);
    const addresses = keys.map(([table, key]) => this.#tables.addressOf(table, key));
    // DynamoDB refuses a request that names an item twice.
    const distinct = new Map(addresses.map((address) => [nameOf(address), address]));
    const read = ({ signal }: Call) => readTogether(this.#runtime, [...distinct.values()], signal);
    const items = await this.#runtime.call({ kind: 'read', ...WHILE_CLOSING }, options, read);
    const found = new Map([...distinct.keys()].map((name, index) => [name, items[index]]));
    return addresses.map((address) => shown(found.get(nameOf(address))));
  }

  /**
   * Finds out if a transaction was committed. If it was not, also makes sure that no late request
   * can still commit it. Works for a day, and costs one write unit.
   *
   * @param key the option `key` of {@link transact}, or the `key` of an {@link OutcomeUnknownError}
   * @returns the commit, or `undefined` if the transaction had no effect
   * @throws {@link OutcomeUnknownError} if the table does not respond
   */
  async outcome(key: string, options?: WaitOptions): Promise<Committed<unknown> | undefined> {
    checkName(key);
    warnUnknown('outcome()', options, WAIT_OPTIONS);
    const runtime = this.#runtime;
    runtime.scope.abandoned.throwIfAborted();
    const marker = new Marker(runtime, key);
    const close = ({ signal }: Call) =>
      retryInTurn(runtime, `outcome '${key}'`, signal, () =>
        marker.close(newId(runtime), undefined, signal),
      );
    try {
      return await runtime.call({ kind: 'write', ...WHILE_CLOSING }, options, close);
    } catch (error) {
      throw isOutage(error) ? new OutcomeUnknownError(key, error) : error;
    }
  }

  /** @deprecated Remove the call: {@link transact} leaves no work in the background. */
  settled(): Promise<void> {
    return Promise.resolve();
  }
}
