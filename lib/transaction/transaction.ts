import type { Guard, SharedHold } from '../hold/hold.ts';
import { type Attributes, sameAttribute } from '../table/attribute.ts';
import { encodeArgument, type PlainItem } from '../table/codec.ts';
import type { ItemAddress } from '../table/engine.ts';
import type {
  JoiningStatement,
  JoiningStep,
  KeyedStatement,
  TransactionalRelease,
} from '../table/joining.ts';
import { VERSION } from '../table/schema.ts';
import { isPlainObject } from '../table/value.ts';
import { describeValue, InvalidArgumentError } from '../util/errors.ts';
import { Queue } from '../util/queue.ts';
import { warn } from '../util/warn.ts';
import { addStatement, applyAdded } from './added.ts';
import { checkChanges, checkNoMore } from './arguments.ts';
import { CheckFailedError, conflictOfSteps, FenceLostError, nameOf } from './errors.ts';
import { HoldSteps } from './hold-steps.ts';
import { ROWS_MAX } from './limits.ts';
import type { PendingCalls } from './pending-calls.ts';
import type { Releases } from './releases.ts';
import { changed, imageOf, type Row, shown } from './rows.ts';
import type { Tables } from './tables.ts';
import { parseTransactItem, type TransactItem } from './transact-item.ts';

/** Changes for {@link Transaction.update}. They apply to top-level attributes. */
export interface Changes<Item extends object = PlainItem> {
  /** Attributes to set. May repeat the item's key. Those that are `undefined` are left alone. */
  readonly set?: Item | undefined;
  /** Names of attributes to remove. */
  readonly remove?: readonly string[] | undefined;
}

/** Table and key of an item to read. */
export type ItemKey<Key extends object = PlainItem> = readonly [table: string, key: Key];

const ONE_HOLD = 'a single hold. Of several locks, pass each `hold.hold(name)`';

interface TransactionParts {
  readonly tables: Tables;
  readonly calls: PendingCalls;
  readonly releases: Releases;
  readonly read: (address: ItemAddress) => Promise<Attributes | undefined>;
  /** Lets inserts assume that the item does not exist. Saves a read, or costs another attempt. */
  readonly assumesAbsence: boolean;
}

/** Everything that the function did with its transaction. */
export interface Draft {
  readonly rows: readonly Row[];
  /** Holds to release with the commit. */
  readonly endings: readonly TransactionalRelease[];
  /** Those of them that the statements of the commit release. The others follow it. */
  readonly released: readonly TransactionalRelease[];
  readonly afterCommit: readonly (() => unknown)[];
}

/**
 * The parameter of a transaction's function. Use it for all reads and writes of the transaction.
 *
 * Reads return committed items, with the function's own changes. Writes are sent when the function
 * has returned and all its calls have ended. If other programs change an item that the function has
 * read, the function runs again, and its result or error is forgotten.
 */
export class Transaction {
  readonly #parts: TransactionParts;
  readonly #rows = new Map<string, Row>();
  readonly #endings: TransactionalRelease[] = [];
  readonly #released: TransactionalRelease[] = [];
  readonly #holdSteps = new Map<Row, HoldSteps>();
  readonly #ifRoom = new Map<string, Row>();
  readonly #announcements: ((commit: { readonly hadRoom: boolean }) => unknown)[] = [];
  readonly #afterCommit: (() => unknown)[] = [];
  /** Steps on one row, such as the release and the claim of a name, build on each other. */
  readonly #steps = new Map<string, Queue>();

  /** @internal */
  constructor(parts: TransactionParts) {
    this.#parts = parts;
  }

  /**
   * Reads an item. Costs one read unit for each 4 KB, or nothing if the transaction has read or
   * replaced the item before.
   *
   * @returns `undefined` if there is no such item
   * @throws `invalid-argument`; `store-unavailable`; `table-missing`; `access-denied`
   */
  get(table: string, key: object): Promise<PlainItem | undefined>;
  /** Reads an item of a type of yours. The type is not checked. */
  get<Item extends object = PlainItem>(table: string, key: object): Promise<Item | undefined>;
  get(table: string, key: object): Promise<PlainItem | undefined> {
    return this.#parts.calls.track('read', () => this.#get(table, key));
  }

  /**
   * Reads several items in parallel.
   *
   * @throws the same errors as {@link get}
   */
  getAll(keys: readonly ItemKey<object>[]): Promise<(PlainItem | undefined)[]>;
  /** Reads several items of a type of yours. The type is not checked. */
  getAll<Item extends object = PlainItem>(
    keys: readonly ItemKey<object>[],
  ): Promise<(Item | undefined)[]>;
  getAll(keys: readonly ItemKey<object>[]): Promise<(PlainItem | undefined)[]> {
    return this.#parts.calls.track('read', async () => {
      const reads = keys.map(([table, key]) => this.#get(table, key));
      // A failure must not leave the other reads running unseen.
      await Promise.allSettled(reads);
      return Promise.all(reads);
    });
  }

  /**
   * Creates an item, or replaces it completely. Only the token of `hold.fence()` stays.
   *
   * @throws `invalid-argument`
   */
  put(table: string, item: object): void;
  put(table: string, item: object, extra?: unknown): void {
    this.#parts.calls.write(() => {
      checkNoMore('put', extra, 'write');
      const row = this.#row(this.#parts.tables.addressOf(table, item));
      row.change = { kind: 'put', item: encodeWritten('item', item) };
    });
  }

  /**
   * Creates an item that must not exist yet. Usually sends no request, because the commit checks
   * it.
   *
   * @throws {@link CheckFailedError} if the item exists, and the same errors as {@link get}
   */
  insert(table: string, item: object): Promise<void>;
  insert(table: string, item: object, extra?: unknown): Promise<void> {
    return this.#parts.calls.track('write', async () => {
      checkNoMore('insert', extra, 'write');
      const row = this.#current(table, item);
      const before = row.change;
      // Written at once, so that the calls after it build on it even if it is not awaited.
      const change = { kind: 'put', item: encodeWritten('item', item) } as const;
      row.change = change;
      if (this.#parts.assumesAbsence) row.seen ??= { item: undefined, isAssumed: true };
      try {
        if (needsRead(before)) await this.#read(row);
        if (imageOf({ ...row, change: before }) === undefined) return;
        throw new CheckFailedError(row.address, 'the item exists already');
      } catch (error) {
        if (row.change === change) row.change = before;
        else this.#parts.calls.fail(error);
        throw error;
      }
    });
  }

  /**
   * Changes some attributes of an item and keeps the others. Creates the item if it does not exist.
   *
   * @throws `invalid-argument`, also for a change other than `set` and `remove`
   */
  update(table: string, key: object, changes: Changes<object>): void;
  update(table: string, key: object, changes: Changes<object>, extra?: unknown): void {
    this.#parts.calls.write(() => {
      checkNoMore('update', extra, 'write');
      this.#update(table, key, changes);
    });
  }

  #update(table: string, key: object, changes: Changes<object>): void {
    checkChanges(changes);
    const { set = {}, remove = [] } = changes;
    const row = this.#current(table, key);
    const removed = Object.fromEntries(remove.map((name) => [name, undefined]));
    const attributes = { ...encodeWritten('set', set), ...removed };
    const { change, address } = row;
    for (const [name, value] of Object.entries(address.key)) {
      if (!Object.hasOwn(attributes, name) || sameAttribute(attributes[name], value)) continue;
      const expected = 'an unchanged key (to move an item, delete it and put a new one)';
      throw new InvalidArgumentError(`set.${name}`, expected, (set as PlainItem)[name]);
    }
    row.change =
      change === undefined || change.kind === 'update'
        ? { kind: 'update', attributes: { ...change?.attributes, ...attributes } }
        : { kind: 'put', item: changed(imageOf(row), attributes, address.key) };
  }

  /**
   * Deletes an item, if it exists.
   *
   * @throws `invalid-argument`
   */
  delete(table: string, key: object): void;
  delete(table: string, key: object, extra?: unknown): void {
    this.#parts.calls.write(() => {
      checkNoMore('delete', extra, 'write');
      this.#row(this.#parts.tables.addressOf(table, key)).change = { kind: 'delete' };
    });
  }

  /**
   * Reads an item, and ends the transaction if `holds` returns false for it.
   *
   * @param statement text for the error, such as `'the account is open'`
   * @throws {@link CheckFailedError}, and the same errors as {@link get}
   */
  check<Item extends object = PlainItem>(
    table: string,
    key: object,
    holds: (item: Item | undefined) => boolean | Promise<boolean>,
    statement = 'a condition of the transaction does not hold',
  ): Promise<void> {
    return this.#parts.calls.track('write', async () => {
      const row = this.#current(table, key);
      const before = row.change;
      const reading = needsRead(before) ? this.#read(row) : undefined;
      await undefined;
      // An unawaited check is about the item before the write that follows it.
      const isOvertaken = row.change !== before;
      await reading;
      const item = shown(imageOf(isOvertaken ? { ...row, change: before } : row));
      // The promise of an async function would pass for true.
      const isTrue = await holds(item as Item | undefined);
      if (!isTrue) throw new CheckFailedError(row.address, statement);
    });
  }

  /**
   * Commits only if this process still has the hold: a lock, a leadership, a permit or a slot.
   * Otherwise `transact` throws a {@link FenceLostError}. Costs two write units.
   */
  guard(hold: { guard(): Guard }): void;
  guard(hold: { guard(): Guard }, extra?: unknown): void {
    this.#parts.calls.write(() => {
      if (typeof hold?.guard !== 'function') throw new InvalidArgumentError('hold', ONE_HOLD, hold);
      checkNoMore('guard', extra, 'one');
      // The release of an earlier attempt has ended the hold in this process, but not in the table.
      const stopped = this.#parts.releases.findStopped(hold)?.guard();
      const { address, statement } = stopped
        ? { address: stopped, statement: stopped }
        : parseTransactItem(hold.guard(), this.#parts.tables);
      this.#joinHold(address, (steps) => steps.guard(statement));
    });
  }

  /**
   * Releases a hold in the same commit as the writes that it protects. If the hold has ended
   * already, `transact` throws a {@link FenceLostError}. If the transaction fails, the hold is
   * released anyway. Only the last attempt counts: if that doesn't call this, the hold stays.
   *
   * The hold's signal aborts before the commit is sent, which doesn't end a transaction that has it
   * as its `signal`. Costs two write units, one more than a plain release.
   */
  release(hold: SharedHold): void;
  release(hold: SharedHold, extra?: unknown): void {
    this.#parts.calls.write(() => {
      if (typeof hold?.ending !== 'function')
        throw new InvalidArgumentError('hold', ONE_HOLD, hold);
      checkNoMore('release', extra, 'one');
      const ending = hold.ending();
      this.#endings.push(ending);
      const statement = ending.statement();
      this.#joinHold(statement, (steps) => {
        if (steps.release(ending, statement)) this.#released.push(ending);
      });
    });
  }

  #joinHold({ table, key }: ItemAddress, step: (steps: HoldSteps) => void): void {
    const row = this.#row({ table, key }, 'holds');
    const steps = this.#holdSteps.get(row) ?? new HoldSteps();
    this.#holdSteps.set(row, steps);
    step(steps);
    row.joined = { statement: steps.statement, refused: () => new FenceLostError(row.address) };
  }

  /**
   * Takes the next number of a sequence, without gaps: the number is used only if the transaction
   * commits. Therefore, transactions that use the same sequence commit one after another.
   *
   * Costs one read unit and two write units.
   *
   * @throws `sequence-exhausted`, and the same errors as {@link get}
   */
  next(sequence: { joining(): JoiningStep<number> }): Promise<number>;
  next(sequence: { joining(): JoiningStep<number> }, extra?: unknown): Promise<number> {
    return this.#parts.calls.track('write', () => {
      checkNoMore('next', extra, 'one');
      return this.#join(sequence.joining());
    });
  }

  /**
   * Claims a name, if the transaction commits. Takes the same options as `claim` of the directory.
   * Costs one read unit and two write units.
   *
   * @param names directory of `holdfast/naming`
   * @throws `name-taken`, and the same errors as {@link get}
   * @example
   * ```ts
   * await tx.claim(users, 'Zoë', { owner: account.id });
   * tx.put('accounts', account);
   * ```
   */
  claim<Options, Entry>(
    names: { joining(name: string, options: Options): JoiningStep<Entry> },
    name: string,
    options: Options,
  ): Promise<Entry> {
    return this.#parts.calls.track('write', () => this.#join(names.joining(name, options)));
  }

  /**
   * Releases a name, if the transaction commits. Together with {@link claim}, that is an atomic
   * rename. Takes the same options as `release` of the directory, and costs as much as a claim.
   *
   * @returns false if the name does not belong to the owner
   * @throws the same errors as {@link get}
   */
  releaseName<Options>(
    names: { releasing(name: string, options: Options): JoiningStep<boolean> },
    name: string,
    options: Options,
  ): Promise<boolean> {
    return this.#parts.calls.track('write', () => this.#join(names.releasing(name, options)));
  }

  /**
   * Publishes a version of a configuration, if the transaction commits. Takes the same options as
   * `publish` of the document. Costs one read unit, and four write units for up to 1 KB.
   *
   * @param document configuration of `holdfast/config`
   * @returns number of the version
   * @throws the errors of the document's `publish`, and the same errors as {@link get}
   */
  publish<Value, Options>(
    document: { joining(value: Value, options?: Options): Promise<JoiningStep<number>> },
    value: Value,
    options?: Options,
  ): Promise<number> {
    return this.#parts.calls.track('write', async () =>
      this.#join(await document.joining(value, options)),
    );
  }

  /**
   * Adds a `{ Put }`, `{ Update }`, `{ Delete }` or `{ ConditionCheck }` as you would pass it to a
   * `TransactWriteCommand`, for example from an entity library. Only DynamoDB evaluates its
   * expressions: they can't follow a write of their item, and after an `Update` the item can only
   * be replaced or deleted.
   *
   * Also takes a statement in the engine's notation. That is sent as it is, so it should change the
   * item's `_v`, and without `refused` a false condition runs the function again.
   *
   * @param refused called with the item if the condition fails; returns an error to throw, or
   *   `undefined` to run the function again. By default, `transact` throws a
   *   {@link CheckFailedError}.
   * @throws `invalid-argument`
   */
  add(given: TransactItem | KeyedStatement, refused?: JoiningStatement['refused']): void {
    this.#parts.calls.write(() => this.#add(given, refused));
  }

  #add(given: TransactItem | KeyedStatement, refused: JoiningStatement['refused']): void {
    if (isStatement(given)) {
      this.#row({ table: given.table, key: given.key }, 'statement').joined = {
        statement: given,
        refused,
      };
      return;
    }
    const { address, statement } = parseTransactItem(given, this.#parts.tables);
    addStatement(this.#row(address), statement, refused);
  }

  /**
   * Calls `callback` after the commit. Use it for effects outside of the table, such as sending an
   * email, because the function itself may run several times.
   *
   * `transact` awaits the callbacks one after another. Their errors don't reject it: they are in
   * `onCommitErrors` of the result, and cause a warning.
   */
  onCommit(callback: () => unknown): void {
    this.#parts.calls.write(() => this.#afterCommit.push(callback));
  }

  /**
   * Returns what the function did.
   *
   * @internal
   */
  end(): Draft {
    // Leaves out items whose only call failed.
    const rows = [...this.#rows.values()].filter(
      (row) => row.seen ?? row.change ?? row.joined ?? row.added,
    );
    const [endings, released] = [this.#endings, this.#released];
    const hadRoom = rows.length + this.#ifRoom.size <= ROWS_MAX;
    if (hadRoom) rows.push(...this.#ifRoom.values());
    // Announcements come first, so that the program's callbacks see what the commit has published.
    const announcements = this.#announcements.map((announce) => () => announce({ hadRoom }));
    return { rows, endings, released, afterCommit: [...announcements, ...this.#afterCommit] };
  }

  /** @deprecated Use {@link getAll}, or `Transactions.read`. */
  getAllAtOnce(keys: readonly ItemKey<object>[]): Promise<(PlainItem | undefined)[]> {
    return this.getAll(keys);
  }

  #row(address: ItemAddress, usedBy: Row['usedBy'] = 'items'): Row {
    const name = nameOf(address);
    const row = this.#rows.get(name) ?? { address, usedBy };
    if (row.usedBy !== usedBy || (usedBy === 'statement' && row.joined !== undefined)) {
      throw conflictOfSteps(address, 'the statement of add() must be the only step on this row');
    }
    this.#rows.set(name, row);
    return row;
  }

  /** Returns the row of an item, for a step that builds on the earlier ones. */
  #current(table: string, key: object): Row {
    const row = this.#row(this.#parts.tables.addressOf(table, key));
    applyAdded(row);
    return row;
  }

  /** Adds the write of another primitive that depends on its row. */
  #join<Value>(step: JoiningStep<Value>): Promise<Value> {
    const name = nameOf(step.address);
    const queue = this.#steps.get(name) ?? new Queue();
    this.#steps.set(name, queue);
    return queue.run(() => this.#plan(step));
  }

  async #plan<Value>(step: JoiningStep<Value>): Promise<Value> {
    const row = this.#row(step.address, 'plans');
    if (row.joined !== undefined && !step.isRepeatable) {
      throw conflictOfSteps(step.address, 'this step must be the only one on its row');
    }
    await this.#read(row);
    const { value, also, ifRoom, announce, ...joined } = await step.plan(
      row.seen?.item,
      row.joined?.statement,
    );
    row.joined = joined;
    if (also !== undefined) this.#row(also.address, 'plans').joined = { statement: also.statement };
    if (ifRoom !== undefined) {
      const { address, statement } = ifRoom;
      this.#ifRoom.set(nameOf(address), { address, usedBy: 'plans', joined: { statement } });
    }
    if (announce !== undefined) this.#announcements.push(announce);
    return value;
  }

  async #get(table: string, key: object): Promise<PlainItem | undefined> {
    const row = this.#current(table, key);
    if (needsRead(row.change)) await this.#read(row);
    return shown(imageOf(row));
  }

  async #read(row: Row): Promise<void> {
    if (row.seen !== undefined) return;
    const item = await this.#parts.read(row.address);
    // If two reads run at once, the first response counts, so that both show the same state.
    row.seen ??= { item };
  }
}

/** True if the item after a change depends on the stored one. */
function needsRead(change: Row['change']): boolean {
  return change === undefined || change.kind === 'update';
}

/** Encodes the attributes of a put or an update, and reports those that wouldn't come back. */
function encodeWritten(argument: string, item: object): Attributes {
  const attributes = encodeArgument(argument, item);
  const version = attributes[VERSION];
  // A string is a version that was copied with the item.
  if (version !== undefined && !('S' in version)) {
    const expected = 'no such attribute (transactions keep their version in it, so rename yours)';
    throw new InvalidArgumentError(
      `${argument}.${VERSION}`,
      expected,
      (item as PlainItem)[VERSION],
    );
  }
  // Private fields may be data or only a cache, so they are no reason to refuse the item.
  if (usesPrivateFields(item)) {
    const message = `${argument} is ${describeValue(item)}: its private fields are not stored`;
    warn('HOLDFAST_INSTANCE_AS_DATA', message);
  }
  return attributes;
}

/** Only the source text of a class shows its private fields. */
function usesPrivateFields(item: object): boolean {
  if (isPlainObject(item)) return false;
  const prototype: object = Object.getPrototypeOf(item);
  return /this\.#\w+\b(?!\()/.test(`${prototype.constructor}`) || usesPrivateFields(prototype);
}

function isStatement(given: TransactItem | KeyedStatement): given is KeyedStatement {
  return typeof (given as KeyedStatement | undefined)?.kind === 'string';
}

/** The function of a transaction. It may run several times. */
export type Body<Value> = (tx: Transaction) => Promise<Value> | Value;
