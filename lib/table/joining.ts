import type { Attributes } from './attribute.ts';
import type { CheckStatement, ItemAddress, Statement } from './engine.ts';

/** A statement that identifies its item by the key. */
export type KeyedStatement = Extract<Statement, ItemAddress>;

/** A statement of a primitive that joins a user's transaction. */
export interface JoiningStatement {
  readonly statement: Statement;
  /**
   * Called if the row refused the statement. Returns an error for the caller, or `undefined` to run
   * the transaction again.
   */
  readonly refused?: ((row: Attributes | undefined) => Error | undefined) | undefined;
}

/**
 * A write that a sequence, names or a configuration add to a transaction, and that depends on the
 * current row. Only Holdfast itself creates and uses it.
 */
export interface JoiningStep<Value> {
  /** @internal */
  readonly address: ItemAddress;
  /**
   * Set if the step can follow another one on the same row, whose statement it replaces.
   *
   * @internal
   */
  readonly isRepeatable?: true;
  /**
   * Returns the statement for the current row, and a value for the caller.
   *
   * @internal
   */
  plan(row: Attributes | undefined, earlier?: Statement): Plan<Value> | Promise<Plan<Value>>;
}

/** A write of another row than the step's own. */
export interface ExtraWrite {
  readonly address: ItemAddress;
  readonly statement: Statement;
}

interface Plan<Value> extends JoiningStatement {
  readonly value: Value;
  readonly also?: ExtraWrite;
  /** Joins the commit only if DynamoDB's limit of items leaves room. Otherwise `announce` sends it. */
  readonly ifRoom?: ExtraWrite | undefined;
  /** Called after the commit and before `onCommit`, to notify this process and others. */
  readonly announce?: (commit: { readonly hadRoom: boolean }) => unknown;
}

/** The release of a hold as part of a transaction. */
export interface TransactionalRelease {
  readonly hold: object;
  /** Returns the condition that the hold is still in the table. Also works after {@link stop}. */
  guard(): CheckStatement;
  /** Returns the statement that releases the hold. It is refused only if the hold was lost. */
  statement(): KeyedStatement;
  /** Ends the hold in this process. Called before a transaction's first request with it. */
  stop(): void;
  /** Undoes {@link stop}, except for the signal, once none of those requests can be applied. */
  resume(): void;
  /** Called at the end. Releases the hold normally, unless the transaction did. Never throws. */
  settle(isReleased: boolean): Promise<unknown>;
}
