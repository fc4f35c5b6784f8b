import { AsyncResource } from 'node:async_hooks';
import type { Attributes } from '../../../lib/core/table/attribute.ts';
import type { Failure, Statement } from '../../../lib/core/table/engine.ts';
import { type EngineCall, type Interceptor, SeededRandom } from '../../../lib/testing/index.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import * as asItIs from '../../mutation/surface.ts';
import { Stage } from '../stage/stage.ts';

const LOST: Failure = { reason: 'timeout', retryable: true, message: 'no response' };
const CONFLICT: Failure = { reason: 'conflict', retryable: true, message: 'TransactionConflict' };

export const lost = { kind: 'unknown', failure: LOST } as const;
export const unsupported = {
  kind: 'failed',
  failure: { reason: 'unsupported', retryable: false, message: 'no such operation' },
} as const;
export const busy = { kind: 'failed', failure: CONFLICT } as const;

/** A table that has no transactions. */
export const withoutTransactions: Interceptor = async ({ operation }, next) =>
  operation === 'transactWrite' ? unsupported : next();

/** Writes and checks of a call. Empty for reads. */
export function statementsOf({ operation, request }: EngineCall): readonly Statement[] {
  if (operation === 'write') return [request];
  return operation === 'transactWrite' ? request : [];
}

/** DynamoDB's response while other transactions use the items. */
export function busyWith(call: EngineCall) {
  return { kind: 'cancelled', reasons: statementsOf(call).map(() => busy) } as const;
}

/** Key of an item in the table `items`. */
export const keyOf = (id: string): Attributes => ({ id: { S: id } });

/** A stage with the table `items`. Its requests take no time. */
export class TransactionStage extends Stage {
  readonly random = new SeededRandom(1);
  readonly library: typeof asItIs;

  constructor(library = asItIs) {
    super(library, { items: ['id'] });
    this.library = library;
  }

  holdfast() {
    return this.#start().holdfast;
  }

  /** @param atTable runs in place of the requests of transactions, but not those of `holdfast` */
  client(atTable?: Interceptor, holdfast = this.holdfast()) {
    const { engine } = this.#start(atTable);
    return this.library.transactions(holdfast, { tables: { items: ['id'] }, engine });
  }

  #start(atTable?: Interceptor) {
    return this.process('client', { latency: 'none', random: this.random, atTable });
  }

  /** Writes an item as a program without the library. */
  write(item: Attributes): void {
    this.tables.write({ kind: 'put', table: 'items', item });
  }

  remove(id: string): void {
    this.tables.write({ kind: 'delete', table: 'items', key: keyOf(id) });
  }

  storedValue(id: string): string | undefined {
    const value = this.tables.peek({ table: 'items', key: keyOf(id) })?.value;
    return value !== undefined && 'N' in value ? value.N : undefined;
  }
}

/** Result of a promise: its value, or the code or message of its error. */
export async function endingOf(work: Promise<unknown>): Promise<unknown> {
  try {
    return await work;
  } catch (error) {
    const { code, message } = error as { readonly code?: string; readonly message: string };
    return code ?? message;
  }
}

/** Makes work stand for another process, so that its transactions never count as nested. */
export function elsewhere<Result>(work: () => Result): () => Result {
  return AsyncResource.bind(work);
}

/** Runs a transaction, and something else in the middle of its first attempt. */
export function interrupted<Value>(
  between: () => Promise<unknown> | unknown,
  body: (tx: Transaction, pause: () => Promise<void>) => Promise<Value>,
) {
  const outside = elsewhere(between);
  let isFirst = true;
  const pause = async () => {
    if (!isFirst) return;
    isFirst = false;
    await outside();
  };
  return (tx: Transaction) => body(tx, pause);
}
