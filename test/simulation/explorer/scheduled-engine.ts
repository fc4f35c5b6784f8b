import type {
  Answer,
  BatchGet,
  BatchGetResult,
  CallOptions,
  Engine,
  Failure,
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
} from '../../../lib/table/engine.ts';
import type { ClientClock } from '../../../lib/testing/client-clock.ts';

/** A request on its way to the table. */
export interface Call {
  readonly client: string;
  readonly clock: ClientClock;
  readonly operation: keyof Engine;
  readonly isWrite: boolean;
  /** True for everything but polls, whose order makes no difference. */
  readonly matters: boolean;
  readonly words: string;
  /** The request itself, if it reads or writes a single item. */
  readonly request?: Get | WriteStatement;
  /** Its writes and checks. Empty for reads. */
  readonly statements: readonly Statement[];
  /** Lets it take effect. Can be called repeatedly. */
  execute(): Promise<Answer>;
  /** Ends the call for its sender. */
  respond(response: Answer): void;
}

type CallKind = Omit<Call, 'client' | 'clock' | 'execute' | 'respond'>;

/**
 * Engine of one client in an exploration. It hands each request to a scheduler, which injects
 * faults by executing it never, late or twice, or by withholding the response. `Schedule` explores
 * orders of requests, and `Network` explores faults at fixed latencies.
 */
export class ScheduledEngine implements Engine {
  readonly #inner: Engine;
  readonly #client: string;
  readonly #clock: ClientClock;
  readonly #schedule: (call: Call) => void;
  #transactions = 0;

  constructor(inner: Engine, client: string, clock: ClientClock, schedule: (call: Call) => void) {
    this.#inner = inner;
    this.#client = client;
    this.#clock = clock;
    this.#schedule = schedule;
  }

  get(request: Get, options?: CallOptions): Promise<GetResult> {
    const about = { ...reading('get', 'read', request.consistent), request };
    return this.#send<GetResult>(about, () => this.#inner.get(request), options, failed);
  }

  batchGet(request: BatchGet, options?: CallOptions): Promise<BatchGetResult> {
    const about = reading('batchGet', 'read of several', request.consistent);
    return this.#send<BatchGetResult>(about, () => this.#inner.batchGet(request), options, failed);
  }

  query(request: Query, options?: CallOptions): Promise<QueryResult> {
    const about = reading('query', 'query', request.consistent);
    return this.#send<QueryResult>(about, () => this.#inner.query(request), options, failed);
  }

  write(statement: WriteStatement, options?: CallOptions): Promise<WriteResult> {
    const about = { ...writing('write', 'write', [statement]), request: statement };
    return this.#send<WriteResult>(about, () => this.#inner.write(statement), options, unknown);
  }

  transactWrite(
    statements: readonly Statement[],
    options: CallOptions & { readonly token?: string | undefined } = {},
  ): Promise<TransactionResult> {
    this.#transactions += 1;
    const { token = `${this.#client}-${this.#transactions}` } = options;
    const about = writing('transactWrite', 'transaction', statements);
    const execute = () => this.#inner.transactWrite(statements, { token });
    return this.#send<TransactionResult>(about, execute, options, unknown);
  }

  transactGet(items: readonly ItemAddress[], options?: CallOptions): Promise<TransactGetResult> {
    const about = reading('transactGet', 'read of several', true);
    return this.#send<TransactGetResult>(
      about,
      () => this.#inner.transactGet(items),
      options,
      failed,
    );
  }

  #send<Result extends Answer>(
    about: CallKind,
    execute: () => Promise<Result>,
    options: CallOptions | undefined,
    giveUp: (failure: Failure) => Result,
  ): Promise<Result> {
    const signal = options?.signal;
    return new Promise((resolve) => {
      const abort = () => {
        const message = 'the caller gave up';
        resolve(giveUp({ reason: 'aborted', retryable: false, message, cause: signal?.reason }));
      };
      signal?.addEventListener('abort', abort, { once: true });
      const respond = (response: Result) => {
        signal?.removeEventListener('abort', abort);
        resolve(response);
      };
      const words = `${this.#client}'s ${about.words}`;
      this.#schedule({
        ...about,
        words,
        client: this.#client,
        clock: this.#clock,
        execute,
        respond,
      });
    });
  }
}

function reading(operation: keyof Engine, words: string, matters: boolean): CallKind {
  return { operation, words, matters, isWrite: false, statements: [] };
}

function writing(operation: keyof Engine, words: string, statements: Call['statements']): CallKind {
  return { operation, words, matters: true, isWrite: true, statements };
}

function failed(failure: Failure) {
  return { kind: 'failed', failure } as const;
}

function unknown(failure: Failure) {
  return { kind: 'unknown', failure } as const;
}
