import type {
  BatchGet,
  BatchGetResult,
  CallOptions,
  CancellationReason,
  Engine,
  Get,
  GetResult,
  ItemAddress,
  Query,
  QueryResult,
  Statement,
  TransactGetResult,
  TransactionResult,
  WriteResult,
  WriteStatement,
} from '../engine.ts';
import type { SocketPool } from '../socket-pool.ts';
import type { ConnectionOptions, DynamoConnection } from './connection.ts';
import { DynamoItemEngine, notSent } from './item-engine.ts';
import { batchGet, transactGet, transactWrite } from './multi-item.ts';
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
    return batchGet(this.#connection, request, signal);
  }

  query(request: Query, { signal }: CallOptions = {}): Promise<QueryResult> {
    return query(this.#connection, request, signal);
  }

  async transactWrite(
    statements: readonly Statement[],
    { token, signal }: CallOptions & { readonly token?: string | undefined } = {},
  ): Promise<TransactionResult> {
    if (signal?.aborted === true) return notSent(signal);
    const result = await transactWrite(this.#connection, statements, token, signal);
    if (result.kind !== 'cancelled') return result;
    return { ...result, reasons: await this.#withItems(statements, result.reasons, signal) };
  }

  async transactGet(
    items: readonly ItemAddress[],
    { signal }: CallOptions = {},
  ): Promise<TransactGetResult> {
    if (signal?.aborted === true) return notSent(signal);
    return transactGet(this.#connection, items, signal);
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
