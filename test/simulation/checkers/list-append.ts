import type { Interval } from './history.ts';

/**
 * A transaction that appends unique values to lists, and reads whole lists. Reads reveal the order
 * of the appends, which makes anomalies visible (Kingsbury and Alvaro, "Elle", 2020).
 */
export interface ListTransaction extends Interval {
  readonly id: string;
  /** `unknown` transactions return at `Infinity`. Reads only count if this is `committed`. */
  readonly outcome: 'committed' | 'aborted' | 'unknown';
  /** Operations in the order of their execution. */
  readonly operations: readonly ListOperation[];
}

export type ListOperation = ListAppend | ListRead;

export interface ListAppend {
  readonly kind: 'append';
  readonly key: string;
  readonly value: number;
}

export interface ListRead {
  readonly kind: 'read';
  readonly key: string;
  readonly values: readonly number[];
}

export function append(key: string, value: number): ListAppend {
  return { kind: 'append', key, value };
}

export function read(key: string, ...values: readonly number[]): ListRead {
  return { kind: 'read', key, values };
}

export function appendsOf(transaction: ListTransaction, key: string): readonly number[] {
  return transaction.operations.flatMap((operation) =>
    operation.kind === 'append' && operation.key === key ? [operation.value] : [],
  );
}

export function keysOf({ operations }: ListTransaction): ReadonlySet<string> {
  return new Set(operations.map(({ key }) => key));
}

/** Values of a read that come from other transactions. */
export function foreignValues(transaction: ListTransaction, read: ListRead): readonly number[] {
  const own = new Set(appendsOf(transaction, read.key));
  return read.values.filter((value) => !own.has(value));
}

/** Describes a transaction in one line. */
export function describeTransaction({ id, operations, outcome }: ListTransaction): string {
  const steps = operations.map((operation) =>
    operation.kind === 'append'
      ? `append ${operation.value} to ${operation.key}`
      : `read ${operation.key} [${operation.values.join(' ')}]`,
  );
  return `${id} (${outcome}): ${steps.join(', ')}`;
}
