import type { Attributes } from '../../../lib/table/attribute.ts';
import type {
  Answer,
  Engine,
  Failure,
  GetResult,
  TransactionResult,
} from '../../../lib/table/engine.ts';
import { MemoryEngine } from '../../../lib/table/memory/engine.ts';
import { SeededRandom, VirtualClock } from '../../../lib/testing/index.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import * as asItIs from '../../mutation/surface.ts';
import { type Call, ScheduledEngine } from '../../simulation/explorer/scheduled-engine.ts';

type Result = Answer | GetResult | TransactionResult;

/** Scripts the delivery of requests. Each call of `serve` lets the table execute the request. */
export type Network = (call: Call, serve: Call['execute']) => Promise<Result>;

const LOST: Failure = { reason: 'timeout', retryable: true, message: 'no response' };
const CONFLICT: Failure = { reason: 'conflict', retryable: true, message: 'TransactionConflict' };

export const lost = { kind: 'unknown', failure: LOST } as const;
export const unsupported = {
  kind: 'failed',
  failure: { reason: 'unsupported', retryable: false, message: 'no such operation' },
} as const;
export const busy = { kind: 'failed', failure: CONFLICT } as const;

/** DynamoDB's response while other transactions use the items. */
export function busyWith({ statements }: Call) {
  return { kind: 'cancelled', reasons: statements.map(() => busy) } as const;
}

/** Key of an item in the table `items`. */
export const keyOf = (id: string): Attributes => ({ id: { S: id } });

/** Clients of a table in memory, each with its own network, in virtual time. */
export class Stage {
  readonly clock = new VirtualClock();
  readonly random = new SeededRandom(1);
  readonly library: typeof asItIs;
  readonly engine: MemoryEngine;
  readonly spent = { requests: 0, readUnits: 0, writeUnits: 0 };
  #clients = 0;

  constructor(library = asItIs) {
    this.library = library;
    const { clock, spent } = this;
    this.engine = new MemoryEngine({
      tables: { items: ['id'], coordination: ['pk', 'sk'] },
      clock,
      onRequest: ({ operation, capacityUnits = 0 }) => {
        spent.requests += 1;
        if (operation === 'get' || operation === 'transact-get') spent.readUnits += capacityUnits;
        else spent.writeUnits += capacityUnits;
      },
    });
  }

  holdfast(network?: Network) {
    const { clock, random } = this;
    const engine = this.#through(network);
    return new this.library.Holdfast({ engine, table: 'coordination', clock, random });
  }

  client(network?: Network, holdfast = this.holdfast()) {
    const engine = this.#through(network);
    return this.library.transactions(holdfast, { tables: { items: ['id'] }, engine });
  }

  #through(network: Network = (_, serve) => serve()): Engine {
    this.#clients += 1;
    const deliver = async (call: Call) =>
      call.respond((await network(call, call.execute)) as Answer);
    const name = `client ${this.#clients}`;
    return new ScheduledEngine(this.engine, name, this.clock.clientClock(), deliver);
  }

  /** Writes an item as a program without the library. */
  write(item: Attributes): void {
    this.engine.tables.write({ kind: 'put', table: 'items', item });
  }

  remove(id: string): void {
    this.engine.tables.write({ kind: 'delete', table: 'items', key: keyOf(id) });
  }

  valueOf(id: string): string | undefined {
    const value = this.engine.tables.peek({ table: 'items', key: keyOf(id) })?.value;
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

/** Runs a transaction, and something else in the middle of its first attempt. */
export function interrupted<Value>(
  between: () => Promise<unknown> | unknown,
  body: (tx: Transaction, pause: () => Promise<void>) => Promise<Value>,
) {
  let isFirst = true;
  const pause = async () => {
    if (!isFirst) return;
    isFirst = false;
    await between();
  };
  return (tx: Transaction) => body(tx, pause);
}
