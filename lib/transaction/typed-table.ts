/** Types for the items of a table. At run time, each method only adds the table's name to a step. */
import type { ExactNumber } from '../core/table/codec.ts';
import { InvalidArgumentError } from '../core/util/errors.ts';
import type { NumberValueLike } from './number-value.ts';
import type { KeyNames } from './tables.ts';
import type { Transaction } from './transaction.ts';

type Amount = number | bigint | ExactNumber | NumberValueLike;

// A condition of the form `Item extends unknown` applies a type to each member of a union.
type AllNames<Item> = Item extends unknown ? keyof Item : never;

type NumericNames<Item> = Item extends unknown
  ? keyof { [Name in keyof Item as NameIfNumeric<Name, Item[Name]>]: true }
  : never;

type NameIfNumeric<Name, Value> = unknown extends Value
  ? Name
  : Value extends Amount
    ? Name
    : never;

type OptionalNames<Item> = Item extends unknown
  ? keyof { [Name in keyof Item as NameIfOptional<Item, Name>]: true }
  : never;

// An empty object fits an index signature, but not a required attribute.
type NameIfOptional<Item, Name extends keyof Item> = undefined extends Item[Name]
  ? Name
  : Record<never, never> extends Pick<Item, Name>
    ? Name
    : never;

// An update can turn one member of a union into another, which lacks some attributes.
type RemovableNames<Item> = OptionalNames<Item> | Exclude<AllNames<Item>, keyof Item>;

// Unlike `Partial`, this allows `undefined` under `exactOptionalPropertyTypes`.
type SomeOf<Item> = { readonly [Name in keyof Item]?: Item[Name] | undefined };

type Amounts<Names extends PropertyKey> = { readonly [Name in Names]?: Amount | undefined };

// Without a name, an object type would accept any attribute, and an error against `never` wouldn't
// show the typo. So the reason takes the place of the names.
type NamesOr<Names, Reason extends string> = [Names] extends [never] ? Reason : Names;

type AddableNames<Item, Key> = NamesOr<Exclude<NumericNames<Item>, Key>, 'no attribute is numeric'>;

type RemovedName<Item, Key> = NamesOr<
  Exclude<RemovableNames<Item>, Key> & string,
  'no attribute is optional'
>;

/** The key attributes of an item. For a union, all of them must fit the same member. */
export type TypedKey<Item, Key extends keyof Item> = {
  readonly [Name in keyof Item as Name & Key]: Item[Name & Key];
};

/** Changes for {@link TypedTable.update}. They work like those of `tx.update`. */
export interface TypedChanges<Item, Key extends keyof Item = never> {
  /** Attributes to set. May repeat the item's key. Those that are `undefined` are left alone. */
  readonly set?: SomeOf<Item> | undefined;
  /** Names of attributes to remove. They must be optional, or absent from a member of a union. */
  readonly remove?: readonly RemovedName<Item, Key>[] | undefined;
  /** Numbers to add to numeric attributes other than the key. */
  readonly add?: Amounts<AddableNames<Item, Key>> | undefined;
}

/**
 * One kind of item in one of your tables. Create it with {@link typedTable}. Each method calls the
 * method of `tx` that has the same name, and has its costs, results, and errors.
 */
export interface TypedTable<Item extends object, Key extends keyof Item> {
  /** The table's name in DynamoDB. Reading it throws `invalid-argument` if the name is missing. */
  readonly name: string;
  /**
   * The table's entry for the option `tables` of `transactions`, `startLocalStack`, and
   * `VirtualTable`. It is empty if the name is missing.
   */
  readonly definition: Readonly<Record<string, KeyNames>>;
  /** Reads an item, or returns `undefined`. The stored item is not checked against the type. */
  get(tx: Pick<Transaction, 'get'>, key: TypedKey<Item, Key>): Promise<Item | undefined>;
  /** Reads several items of this table in parallel. */
  getAll(
    tx: Pick<Transaction, 'getAll'>,
    keys: readonly TypedKey<Item, Key>[],
  ): Promise<(Item | undefined)[]>;
  /** Creates an item, or replaces it. */
  put(tx: Pick<Transaction, 'put'>, item: Item): void;
  /** Creates an item, and throws `check-failed` if the item exists. */
  insert(tx: Pick<Transaction, 'insert'>, item: Item): Promise<void>;
  /** Changes some attributes. A missing item is created, with only its key and these attributes. */
  update(
    tx: Pick<Transaction, 'update'>,
    key: TypedKey<Item, Key>,
    changes: TypedChanges<Item, Key>,
  ): void;
  /** Deletes an item, if it exists. */
  delete(tx: Pick<Transaction, 'delete'>, key: TypedKey<Item, Key>): void;
  /** Reads an item, and throws `check-failed`, with `message`, if `predicate` returns false. */
  check(
    tx: Pick<Transaction, 'check'>,
    key: TypedKey<Item, Key>,
    predicate: (item: Item | undefined) => boolean | Promise<boolean>,
    message?: string,
  ): Promise<void>;
}

/**
 * Declares the type of a table's items, so that the compiler checks keys and writes, and types
 * reads. Stored items are not checked. If a table has several kinds of item, call this for each.
 * Sends no requests.
 *
 * @param name the table's name in DynamoDB. If it is missing, as from an unset environment
 *   variable, the methods of the table throw `invalid-argument`. So functions can share a module
 *   that declares all tables, even if each function has only the names that it uses.
 * @example
 * ```ts
 * const stock = typedTable<Stock>(process.env.STOCK_TABLE).keyedBy('sku');
 * const shop = transactions(holdfast, { tables: { ...stock.definition } });
 * const { value } = await shop.transact((tx) => stock.get(tx, { sku })); // Stock | undefined
 * ```
 */
export function typedTable<Item extends object>(
  name: string | undefined,
): {
  /** Names the table's partition key and, if it has one, its sort key. */
  keyedBy<Key extends keyof Item & string>(partition: Key, sort?: Key): TypedTable<Item, Key>;
} {
  // A second call, because TypeScript can't infer `Key` in a call that states `Item`.
  return { keyedBy: (...keyNames: readonly unknown[]) => createTypedTable(name, keyNames) };
}

function createTypedTable<Item extends object, Key extends keyof Item>(
  name: string | undefined,
  givenKeyNames: readonly unknown[],
): TypedTable<Item, Key> {
  // Whatever receives the definition checks these names.
  const keyNames = givenKeyNames.filter((each, index) => index === 0 || each !== undefined);

  function checkedName(): string {
    if (isTableName(name)) return name;
    const table = `the table that is keyed by ${keyNames.join(' and ')}`;
    const expected = `the name of ${table} (is its environment variable set?)`;
    throw new InvalidArgumentError('typedTable(name)', expected, name);
  }

  // Passes on all arguments, so that `tx` still refuses one too many, such as a condition.
  function step(method: keyof Transaction) {
    return (tx: Partial<Transaction>, ...rest: unknown[]) =>
      callStep(tx, method, [checkedName(), ...rest]);
  }

  return {
    get name() {
      return checkedName();
    },
    definition: isTableName(name) ? { [name]: keyNames as unknown as KeyNames } : {},
    get: step('get'),
    getAll(tx, keys) {
      const table = checkedName();
      if (!Array.isArray(keys)) {
        throw new InvalidArgumentError('keys', 'an array, as in table.getAll(tx, [key])', keys);
      }
      return callStep(tx, 'getAll', [keys.map((key) => [table, key])]);
    },
    put: step('put'),
    insert: step('insert'),
    update: step('update'),
    delete: step('delete'),
    check: step('check'),
  };
}

/** A template string turns an unset variable into the text `undefined`. */
function isTableName(name: unknown): name is string {
  return typeof name === 'string' && name !== '' && name !== 'undefined';
}

/** Returns the step's own promise, because the transaction notices whether that one is handled. */
function callStep(tx: Partial<Transaction>, method: keyof Transaction, given: readonly unknown[]) {
  const call = tx?.[method];
  if (typeof call === 'function') return Reflect.apply(call, tx, given);
  const expected = `the argument of a transaction's callback first, as in table.${method}(tx, …)`;
  throw new InvalidArgumentError('tx', expected, tx);
}
