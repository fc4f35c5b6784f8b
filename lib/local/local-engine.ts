import { hash } from 'node:crypto';
import { type Clock, systemClock } from '../util/clock.ts';
import { HoldfastError } from '../util/errors.ts';
import { yieldToEventLoop } from '../util/event-loop.ts';
import { Queue } from '../util/queue.ts';
import { Draft, itemPrefix } from './draft.ts';
import { type Dynalite, type Message, openDynalite, ServiceError } from './dynalite.ts';
import { ChangeFeed } from './stream-bridge/change-feed.ts';
import { transact } from './transaction.ts';
import { LocalUsage } from './usage.ts';

/** DynamoDB forgets a `ClientRequestToken` after this time. */
const TOKEN_MS = 10 * 60_000;

/** The changes of a table, and the names of its key attributes. */
interface Feed {
  readonly changes: ChangeFeed;
  readonly keyNames: readonly string[];
}

/**
 * DynamoDB's API: dynalite's operations, plus transactions. Serves one request at a time, which
 * makes each of them atomic.
 */
export class LocalEngine {
  readonly #dynalite: Dynalite;
  readonly #clock: Clock;
  /** Change feeds, by {@link itemPrefix} of the table. */
  readonly #feeds = new Map<string, Feed>();
  /** Committed transactions by their tokens, oldest first. */
  readonly #accepted = new Map<unknown, { readonly digest: string; readonly atMs: number }>();
  readonly #usage: LocalUsage;
  readonly #requests = new Queue();

  private constructor(dynalite: Dynalite, clock: Clock) {
    this.#dynalite = dynalite;
    this.#clock = clock;
    this.#usage = new LocalUsage(clock);
  }

  static async open(directory?: string, clock = systemClock): Promise<LocalEngine> {
    return new LocalEngine(await openDynalite(directory), clock);
  }

  /** @throws ServiceError */
  async respond(operation: string, input: Message): Promise<Message> {
    if (operation === 'GetMetricData') return this.#usage.metrics(input);
    const { ReturnConsumedCapacity = 'NONE' } = input;
    const isAsked = ReturnConsumedCapacity !== 'NONE';
    const measured = isAsked ? input : { ...input, ReturnConsumedCapacity: 'TOTAL' };
    const { ConsumedCapacity, ...output } = await this.#requests.run(() =>
      this.#carryOut(operation, measured),
    );
    this.#usage.count(operation, ConsumedCapacity);
    return isAsked ? { ...output, ConsumedCapacity } : output;
  }

  async #carryOut(operation: string, input: Message): Promise<Message> {
    if (operation === 'TransactWriteItems') return this.#transactOnce(input);
    if (operation === 'TransactGetItems') return (await transact(this.#dynalite, input)).output;
    const draft = new Draft(this.#dynalite);
    const output = await draft.run(operation, this.#dynalite.parse(operation, input));
    // dynalite responds before the change is complete, and writes the final state a moment later.
    const changesTable = /^(Create|Update|Delete)Table$/.test(operation);
    while (changesTable && draft.writes.length < 2) await yieldToEventLoop();
    await this.#store([draft]);
    return output;
  }

  /** All writes to the table since the first call. @throws HoldfastError `table-missing` */
  changes(table: string): Promise<ChangeFeed> {
    return this.#requests.run(async () => {
      const known = this.#feeds.get(itemPrefix(table));
      if (known !== undefined) return known.changes;
      const description = await this.#dynalite
        .run('DescribeTable', { TableName: table })
        .catch((cause: unknown) => {
          const message = `there is no table '${table}' to follow: create it first`;
          throw new HoldfastError('table-missing', message, { cause });
        });
      const { KeySchema } = description.Table as { KeySchema: { AttributeName: string }[] };
      const changes = new ChangeFeed(table, this.#clock);
      const keyNames = KeySchema.map(({ AttributeName }) => AttributeName);
      this.#feeds.set(itemPrefix(table), { changes, keyNames });
      return changes;
    });
  }

  /** Completes the pending requests, then closes the store. */
  close(): Promise<void> {
    return this.#requests.run(() => this.#dynalite.store.db.close());
  }

  async #transactOnce(input: Message): Promise<Message> {
    const { ClientRequestToken: token, TransactItems } = input;
    const digest = hash('sha256', JSON.stringify([TransactItems]));
    const nowMs = this.#clock.monotonicMs();
    for (const [old, { atMs }] of this.#accepted) {
      if (nowMs - atMs < TOKEN_MS) break;
      this.#accepted.delete(old);
    }
    const known = this.#accepted.get(token);
    if (known?.digest === digest) return {};
    if (known !== undefined) {
      throw new ServiceError(
        'IdempotentParameterMismatchException',
        'Specified idempotent token was used with different request parameters within the ' +
          'idempotency window',
      );
    }
    const { drafts, output } = await transact(this.#dynalite, input);
    await this.#store(drafts);
    if (token !== undefined) this.#accepted.set(token, { digest, atMs: nowMs });
    return output;
  }

  /** Stores the writes of all drafts, or none. */
  async #store(drafts: readonly Draft[]): Promise<void> {
    const writes = drafts.flatMap((draft) => draft.writes);
    if (writes.length === 0) return;
    await this.#dynalite.store.db.batch(writes);
    for (const draft of drafts) {
      for (const { key, value: after } of draft.writes) {
        const feed = this.#feeds.get(key.slice(0, key.indexOf('~') + 1));
        const before = draft.items.get(key);
        const item = after ?? before;
        if (feed === undefined || item === undefined) continue;
        const keys = Object.fromEntries(feed.keyNames.map((name) => [name, item[name] ?? {}]));
        feed.changes.append({ keys, before, after });
      }
    }
  }
}
