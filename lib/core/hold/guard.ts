import { refuseMisplaced } from '../runtime/misplaced-options.ts';
import type { Attributes } from '../table/attribute.ts';
import { decodeItem, type PlainItem } from '../table/codec.ts';
import type { CheckStatement } from '../table/engine.ts';
import { isPlainObject } from '../table/value.ts';
import { checkBoolean } from '../util/option-checks.ts';

/**
 * A `ConditionCheck` on a row of the library, as an element of `TransactItems` in a
 * `TransactWriteCommand` of `@aws-sdk/lib-dynamodb`.
 */
export interface Guard<Values = PlainItem> {
  /** The condition, complete with key, names and values. */
  readonly ConditionCheck: {
    /** Table of the library. */
    readonly TableName: string;
    /** Key of the row. */
    readonly Key: Values;
    /** Condition that is false once the hold is gone from the row, as after a takeover. */
    readonly ConditionExpression: string;
    /** Names used in the condition. */
    readonly ExpressionAttributeNames: Readonly<Record<string, string>>;
    /** Values used in the condition. */
    readonly ExpressionAttributeValues: Values;
  };
}

/** A {@link Guard} for a `TransactWriteItemsCommand` of the plain client. */
export type MarshalledGuard = Guard<Record<string, { S: string } | { N: string }>>;

/**
 * Writes a condition in the notation of one of the SDK's two clients.
 *
 * @internal
 */
export function buildGuard(
  check: CheckStatement,
  options?: { readonly marshalled: true },
): Guard<object> {
  const advice = "its only option is 'marshalled'. The option 'attribute' goes to fence()";
  if (isPlainObject(options))
    refuseMisplaced('guard()', [{ ...options, marshalled: undefined }], advice);
  checkBoolean('marshalled', options?.marshalled);
  const convert = (item: Attributes) => (options?.marshalled ? item : decodeItem(item, Number));
  const { table, key, condition, names = {}, values = {} } = check;
  return {
    ConditionCheck: {
      TableName: table,
      Key: convert(key),
      ConditionExpression: condition,
      ExpressionAttributeNames: names,
      ExpressionAttributeValues: convert(values),
    },
  };
}
