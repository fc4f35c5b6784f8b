import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { afterAll, afterEach } from 'vitest';
import {
  type LocalStack,
  type LocalStackOptions,
  startLocalStack,
} from '../../../lib/local/index.ts';

type Item = Record<string, unknown>;

interface Tables {
  readonly stack: LocalStack;
  put(table: string, item: Item): Promise<unknown>;
  /** Returns all items, in the order of an attribute. */
  scan(table: string, sortedBy?: string): Promise<Item[]>;
  /** Returns the events that a subscriber gets because of `change`. */
  recordEvents(change: () => Promise<unknown>): Promise<unknown[]>;
}

/** Starts a local stack for the tests of a file. A read that isn't consistent lags. */
export async function startTables(tables: LocalStackOptions['tables'] = {}): Promise<Tables> {
  const stack = await startLocalStack({ tables });
  const documents = DynamoDBDocument.from(new DynamoDBClient(stack.clientConfig));
  // This also ends a crash test that has timed out.
  afterEach(() => stack.reset());
  afterAll(() => {
    documents.destroy();
    return stack.stop();
  });
  return {
    stack,
    put: (TableName, Item) => documents.put({ TableName, Item }),
    async scan(TableName, sortedBy = 'id') {
      const { Items = [] } = await documents.scan({ TableName, ConsistentRead: true });
      return Items.sort((a, b) => (a[sortedBy] < b[sortedBy] ? -1 : 1));
    },
    async recordEvents(change) {
      const events: unknown[] = [];
      using _ = await stack.subscribe(async (event) => void events.push(event));
      await change();
      await stack.settled();
      return events;
    },
  };
}
