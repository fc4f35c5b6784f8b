/** DynamoDB's requests for several items: batches and transactions. */

import type {
  BatchGetItemInput,
  BatchGetItemOutput,
  TransactGetItemsInput,
  TransactGetItemsOutput,
  TransactWriteItem,
  TransactWriteItemsInput,
  TransactWriteItemsOutput,
} from '@aws-sdk/client-dynamodb';
import { type Attributes, textOfAttributes } from '../attribute.ts';
import type {
  BatchGet,
  BatchGetResult,
  Failure,
  ItemAddress,
  ItemReadResult,
  Statement,
  TransactGetResult,
  TransactionResult,
} from '../engine.ts';
import { reasonsOf } from './cancellation.ts';
import type { DynamoConnection } from './connection.ts';
import { failureOfRead, outcomeOfError, TABLE_SEPARATOR } from './errors.ts';
import { placeholders, rawOf, shownItem } from './items.ts';

export async function batchGet(
  connection: DynamoConnection,
  request: BatchGet,
  signal: AbortSignal | undefined,
): Promise<BatchGetResult> {
  const { table, keys, consistent } = request;
  const input: BatchGetItemInput = {
    ...connection.measured(),
    RequestItems: { [table]: { Keys: keys.map(rawOf), ConsistentRead: consistent } },
  };
  const exchange = { operation: 'batch-get', table, input } as const;
  const result = await connection.exchange<BatchGetItemOutput>(exchange, signal);
  const { dateMs } = result;
  if (result.kind === 'error') {
    return { kind: 'failed', failure: failureOfRead({ ...result, table }), dateMs };
  }
  const { Responses = {}, UnprocessedKeys = {} } = result.output;
  const found = new Map(
    Responses[table]?.map((item) => [keyText(item as Attributes, keys[0]), item]),
  );
  const unread = new Set(
    UnprocessedKeys[table]?.Keys?.map((key) => textOfAttributes(key as Attributes)),
  );
  const items = keys.map((key): ItemReadResult => {
    const text = textOfAttributes(key);
    const item = found.get(text);
    if (item !== undefined) return { kind: 'found', item: item as Attributes };
    return unread.has(text) ? { kind: 'failed', failure: OVER_CAPACITY } : { kind: 'missing' };
  });
  return { kind: 'read', items, dateMs };
}

export async function transactWrite(
  connection: DynamoConnection,
  statements: readonly Statement[],
  token: string | undefined,
  signal: AbortSignal | undefined,
): Promise<TransactionResult> {
  const input: TransactWriteItemsInput = {
    ...connection.measured(),
    ClientRequestToken: token,
    TransactItems: statements.map(transactItem),
  };
  const table = tablesOf(statements);
  const exchange = { operation: 'transact-write', table, input } as const;
  const result = await connection.exchange<TransactWriteItemsOutput>(exchange, signal);
  const { dateMs } = result;
  if (result.kind === 'answered') return { kind: 'applied', dateMs };
  const reasons = reasonsOf(result.error);
  if (reasons !== undefined) return { kind: 'cancelled', reasons, dateMs };
  const failed = { ...result, table };
  const outcome = outcomeOfError(failed);
  return outcome.kind === 'refused'
    ? { kind: 'failed', failure: failureOfRead(failed), dateMs }
    : { ...outcome, dateMs };
}

export async function transactGet(
  connection: DynamoConnection,
  items: readonly ItemAddress[],
  signal: AbortSignal | undefined,
): Promise<TransactGetResult> {
  const input: TransactGetItemsInput = {
    ...connection.measured(),
    TransactItems: items.map(({ table, key }) => ({
      Get: { TableName: table, Key: rawOf(key) },
    })),
  };
  const table = tablesOf(items);
  const exchange = { operation: 'transact-get', table, input } as const;
  const result = await connection.exchange<TransactGetItemsOutput>(exchange, signal);
  const { dateMs } = result;
  if (result.kind === 'error') {
    const reason = reasonsOf(result.error)?.find(({ kind }) => kind === 'failed');
    if (reason?.kind === 'failed') return { ...reason, dateMs };
    return { kind: 'failed', failure: failureOfRead({ ...result, table }), dateMs };
  }
  const { Responses: responses = [] } = result.output;
  return { kind: 'read', items: items.map((_, at) => shownItem(responses[at]?.Item)), dateMs };
}

/** Common part of all conditional requests. */
function conditional(statement: Statement) {
  return {
    ConditionExpression: statement.condition,
    ...placeholders(statement),
    ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
  } as const;
}

function transactItem(statement: Statement): TransactWriteItem {
  const common = { TableName: statement.table, ...conditional(statement) };
  switch (statement.kind) {
    case 'put':
      return { Put: { ...common, Item: rawOf(statement.item) } };
    case 'update': {
      const { key, update } = statement;
      return { Update: { ...common, Key: rawOf(key), UpdateExpression: update } };
    }
    case 'delete':
      return { Delete: { ...common, Key: rawOf(statement.key) } };
    case 'check': {
      const { key, condition } = statement;
      return { ConditionCheck: { ...common, Key: rawOf(key), ConditionExpression: condition } };
    }
  }
}

const OVER_CAPACITY: Failure = {
  reason: 'throttled',
  retryable: true,
  message: 'the table had no capacity for this item',
};

/** Returns the text of an item's key, which has the same attributes as `key`. */
function keyText(item: Attributes, key: Attributes = {}): string {
  const names = Object.keys(key);
  return textOfAttributes(
    Object.fromEntries(names.map((name) => [name, item[name]])) as Attributes,
  );
}

function tablesOf(items: readonly Pick<ItemAddress, 'table'>[]): string {
  return [...new Set(items.map(({ table }) => table))].join(TABLE_SEPARATOR);
}
