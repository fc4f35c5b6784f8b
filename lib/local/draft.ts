import type { Database, Dynalite, DynaliteStore, Item, Message, Write } from './dynalite.ts';

/** Prefix of the keys under which dynalite stores a table's items. */
export function itemPrefix(table: string): string {
  return `item-${table}~`;
}

/**
 * Runs one operation without storing anything. Reads go to dynalite's store, writes are only
 * collected, so the caller can store them together with others, or drop them.
 */
export class Draft {
  readonly writes: Write[] = [];
  /** Items that the operation read, as they were before it. */
  readonly items = new Map<string, Item | undefined>();
  readonly #dynalite: Dynalite;
  #crash: (error: unknown) => void = () => undefined;

  constructor(dynalite: Dynalite) {
    this.#dynalite = dynalite;
  }

  /** @throws ServiceError, with the item that failed the condition if the request asks for it */
  async run(operation: string, request: Message): Promise<Message> {
    const crashed = new Promise<never>((_, reject) => {
      this.#crash = reject;
    });
    try {
      const view = this.#view(this.#dynalite.store);
      return await Promise.race([this.#dynalite.run(operation, request, view), crashed]);
    } catch (error) {
      const { body } = error as { body?: { __type: string; Item?: Item | undefined } };
      const isRefused = body?.__type.endsWith('ConditionalCheckFailedException') === true;
      if (isRefused && request.ReturnValuesOnConditionCheckFailure === 'ALL_OLD') {
        [body.Item] = this.items.values();
      }
      throw error;
    }
  }

  #view(store: DynaliteStore): DynaliteStore {
    return {
      ...store,
      tableDb: this.#over(store.tableDb, 'table~'),
      getItemDb: (table) => this.#over(store.getItemDb(table), itemPrefix(table)),
      getIndexDb: (kind, table, index) => {
        const prefix = `index-${kind.toLowerCase()}~${table}~${index}~`;
        return this.#over(store.getIndexDb(kind, table, index), prefix);
      },
    };
  }

  /** @param prefix dynalite's prefix for the keys of this database */
  #over(database: Database, prefix: string): Database {
    return {
      ...database,
      // Requests are served one at a time, so no lock is needed.
      lock: (_, run) => run((done) => done),
      get: (key, done) =>
        database.get(key, (error, item) => {
          this.items.set(prefix + key, item);
          try {
            done(error, item);
          } catch (bug) {
            // A bug in dynalite, as with `SET a.b = a`. Thrown here, it would end the process.
            this.#crash(bug);
          }
        }),
      put: (key, value, done) => {
        this.writes.push({ type: 'put', key: prefix + key, value });
        done(null);
      },
      del: (key, done) => {
        this.writes.push({ type: 'del', key: prefix + key });
        done(null);
      },
    };
  }
}
