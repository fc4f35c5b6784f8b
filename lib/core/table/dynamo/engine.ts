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
  CallOptions,
  CancellationReason,
  Engine,
  Failure,
  Get,
  GetResult,
  ItemAddress,
  ItemReadResult,
  Query,
  QueryResult,
  Statement,
  TransactGetResult,
  TransactionResult,
  WriteResult,
  WriteStatement,
} from '../engine.ts';
import type { SocketPool } from '../socket-pool.ts';
import { reasonsOf } from './cancellation.ts';
import type { ConnectionOptions, DynamoConnection } from './connection.ts';
import { failureOfRead, outcomeOfError, TABLE_SEPARATOR } from './errors.ts';
import { DynamoItemEngine, notSent } from './item-engine.ts';
import { placeholders, rawOf, shownItem } from './items.ts';
import { query } from './query.ts';

/**
 * Engine for DynamoDB, for all tables that the credentials allow. Sets no time limit except for
 * opening a connection: a call ends with its response or its signal.
 */
export class DynamoEngine implements Engine {
  readonly #items: DynamoItemEngine;
  readonly #connection: DynamoConnection;

  /** @param source how to connect, or an engine for single items whose connection to share */
  constructor(source: ConnectionOptions | DynamoItemEngine = {}) {
    this.#items = 'write' in source ? source : new DynamoItemEngine(source);
    this.#connection = this.#items.connection;
  }

  /** True if a mock of the SDK's client responds, which never tells the table's time. @internal */
  get isMocked(): boolean {
    return this.#items.isMocked;
  }

  /** @internal */
  get socketPool(): SocketPool | undefined {
    return this.#items.socketPool;
  }

  get(request: Get, options?: CallOptions): Promise<GetResult> {
    return this.#items.get(request, options);
  }

  write(statement: WriteStatement, options?: CallOptions): Promise<WriteResult> {
    return this.#items.write(statement, options);
  }

  async batchGet(request: BatchGet, { signal }: CallOptions = {}): Promise<BatchGetResult> {
    if (signal?.aborted === true) return notSent(signal);
    const { table, keys, consistent } = request;
    const input: BatchGetItemInput = {
      ...this.#connection.measured(),
      RequestItems: { [table]: { Keys: keys.map(rawOf), ConsistentRead: consistent } },
    };
    const exchange = { operation: 'batch-get', table, input } as const;
    const result = await this.#connection.exchange<BatchGetItemOutput>(exchange, signal);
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

  query(request: Query, { signal }: CallOptions = {}): Promise<QueryResult> {
    return query(this.#connection, request, signal);
  }

  async transactWrite(
    statements: readonly Statement[],
    { token, signal }: CallOptions & { readonly token?: string | undefined } = {},
  ): Promise<TransactionResult> {
    if (signal?.aborted === true) return notSent(signal);
    const input: TransactWriteItemsInput = {
      ...this.#connection.measured(),
      ClientRequestToken: token,
      TransactItems: statements.map(transactItem),
    };
    const table = tablesOf(statements);
    const exchange = { operation: 'transact-write', table, input } as const;
    const result = await this.#connection.exchange<TransactWriteItemsOutput>(exchange, signal);
    const { dateMs } = result;
    if (result.kind === 'answered') return { kind: 'applied', dateMs };
    const reasons = reasonsOf(result.error);
    if (reasons !== undefined) {
      return {
        kind: 'cancelled',
        reasons: await this.#withItems(statements, reasons, signal),
        dateMs,
      };
    }
    const failed = { ...result, table };
    const outcome = outcomeOfError(failed);
    return outcome.kind === 'refused'
      ? { kind: 'failed', failure: failureOfRead(failed), dateMs }
      : { ...outcome, dateMs };
  }

  async transactGet(
    items: readonly ItemAddress[],
    { signal }: CallOptions = {},
  ): Promise<TransactGetResult> {
    if (signal?.aborted === true) return notSent(signal);
    const input: TransactGetItemsInput = {
      ...this.#connection.measured(),
      TransactItems: items.map(({ table, key }) => ({
        Get: { TableName: table, Key: rawOf(key) },
      })),
    };
    const table = tablesOf(items);
    const exchange = { operation: 'transact-get', table, input } as const;
    const result = await this.#connection.exchange<TransactGetItemsOutput>(exchange, signal);
    const { dateMs } = result;
    if (result.kind === 'error') {
      const reason = reasonsOf(result.error)?.find(({ kind }) => kind === 'failed');
      if (reason?.kind === 'failed') return { ...reason, dateMs };
      return { kind: 'failed', failure: failureOfRead({ ...result, table }), dateMs };
    }
    const { Responses: responses = [] } = result.output;
    return { kind: 'read', items: items.map((_, at) => shownItem(responses[at]?.Item)), dateMs };
  }

  /** Closes the connections. Calls in progress may still finish, and later ones reconnect. */
  close(): void {
    this.#connection.close();
  }

  #withItems(
    statements: readonly Statement[],
    reasons: readonly CancellationReason[],
    signal: AbortSignal | undefined,
  ): Promise<readonly CancellationReason[]> {
    // Must come first: a single item in the response saves reading all the others.
    if (reasons.some((each) => each.kind === 'refused' && each.item)) this.#items.noteShownItem();
    return Promise.all(
      reasons.map((reason, index) => {
        const statement = statements[index];
        if (reason.kind !== 'refused' || statement === undefined) return reason;
        return this.#items.findRefusal(statement, reason.item, signal);
      }),
    );
  }
}

function transactItem(statement: Statement): TransactWriteItem {
  const common = {
    TableName: statement.table,
    ConditionExpression: statement.condition,
    ...placeholders(statement),
    ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
  } as const;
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
