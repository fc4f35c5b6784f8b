import { checkName } from '../runtime/options.ts';
import type { PlainItem } from '../table/codec.ts';
import { withoutDeprecated } from '../util/deprecated.ts';
import { HoldfastError } from '../util/errors.ts';
import { checkKnown, checkNumber, checkSignal, TIMEOUT_MS_MAX } from '../util/option-checks.ts';
import { Call } from './call.ts';
import { DEPRECATED_OPTIONS, type DeprecatedTransactOptions, fenced } from './deprecated.ts';
import type { Fences } from './fences.ts';
import { Marker } from './marker.ts';
import { newId, readTogether } from './requests.ts';
import { type Committed, shown } from './rows.ts';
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
   * Number of times that the function may run because of conflicts: 1 to 10,000.
   *
   * @default 500
   */
  readonly maxAttempts?: number | undefined;

  /**
   * Longest duration of the call, in milliseconds.
   *
   * @default no limit; in Lambda, until shortly before the deadline
   */
  readonly timeoutMs?: number | undefined;

  /** Ends the call with the signal's reason, unless the transaction is committed already. */
  readonly signal?: AbortSignal | undefined;
}

const DEFAULT_MAX_ATTEMPTS = 500;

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
   *   `invalid-argument`; `transaction-timeout`; the signal's reason; `native-unsupported`;
   *   `store-unavailable`; `table-missing`; `access-denied`; `closed`
   * @example
   * ```ts
   * const { value } = await shop.transact(async (tx) => {
   *   const item = await tx.get('stock', { sku: 'tea' });
   *   if (Number(item?.left) < 1) throw new Error('sold out');
   *   tx.update('stock', { sku: 'tea' }, { set: { left: Number(item?.left) - 1 } });
   *   return Number(item?.left) - 1;
   * });
   * ```
   */
  async transact<Value>(
    body: (tx: Transaction) => Promise<Value> | Value,
    options: TransactOptions = {},
  ): Promise<Committed<Value>> {
    checkKnown(withoutDeprecated(options, ...DEPRECATED_OPTIONS), [
      'key',
      'maxAttempts',
      'timeoutMs',
      'signal',
    ]);
    const { key = options.idempotencyKey, onRetry } = options;
    const guarded = fenced(body, options.fence);
    const { signal, timeoutMs, maxAttempts = DEFAULT_MAX_ATTEMPTS } = options;
    if (key !== undefined) checkName(key);
    checkNumber('maxAttempts', maxAttempts, 1, 10_000, true);
    checkNumber('timeoutMs', timeoutMs, 1, TIMEOUT_MS_MAX);
    checkSignal(signal);
    const { closers, overdue } = this.#runtime;
    const { invocations } = this.#runtime.client;
    overdue.throwIfAborted();
    signal?.throwIfAborted();
    const timeout = (ms: number) =>
      new HoldfastError('transaction-timeout', `the transaction was not committed within ${ms} ms`);
    const ending = invocations.deadline(timeoutMs, timeout, signal, overdue);
    const parts = {
      runtime: this.#runtime,
      tables: this.#tables,
      fences: this.#fences,
      signal: ending.signal,
    };
    const work = new Call({ body: guarded, onRetry, key, maxAttempts, ...parts }).run();
    // Closing waits for the transaction. Closing the connection now would leave its outcome
    // unknown.
    const closer = async () => {
      await Promise.allSettled([work]);
      return { unreleased: [] };
    };
    closers.add(closer);
    invocations.current?.track(work);
    try {
      return await work;
    } finally {
      closers.delete(closer);
      ending.dispose();
    }
  }

  /**
   * Reads up to 100 items as they were at the same moment. Costs two read units for each 4 KB of
   * each item.
   *
   * @returns the items in the order of `keys`, with `undefined` for those that do not exist
   * @throws `invalid-argument`; `native-unsupported`; `store-unavailable`; `table-missing`;
   *   `access-denied`; `closed`
   */
  read(keys: readonly ItemKey<object>[]): Promise<(PlainItem | undefined)[]>;
  /** Reads items of a type of yours. The type is not checked. */
  read<Item extends object = PlainItem>(
    keys: readonly ItemKey<object>[],
  ): Promise<(Item | undefined)[]>;
  async read(keys: readonly ItemKey<object>[]): Promise<(PlainItem | undefined)[]> {
    const { overdue } = this.#runtime;
    overdue.throwIfAborted();
    const addresses = keys.map(([table, key]) => this.#tables.addressOf(table, key));
    return (await readTogether(this.#runtime, addresses, overdue)).map(shown);
  }

  /**
   * Finds out if a transaction was committed. If it was not, also makes sure that no late request
   * can still commit it. Works for a day, and costs one write unit.
   *
   * @param key the option `key` of {@link transact}, or the `key` of an {@link OutcomeUnknownError}
   * @returns the commit, or `undefined` if the transaction had no effect
   * @throws {@link OutcomeUnknownError} if the table does not respond
   */
  async outcome(key: string): Promise<Committed<unknown> | undefined> {
    checkName(key);
    this.#runtime.overdue.throwIfAborted();
    return new Marker(this.#runtime, key).close(newId(this.#runtime));
  }

  /** @deprecated Remove the call: {@link transact} leaves no work in the background. */
  settled(): Promise<void> {
    return Promise.resolve();
  }
}
