/** The guide's rule for a write after a read, with a stale holder's write at each moment. */
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { afterAll, expect, test } from 'vitest';
import type { Hold } from '../../lib/index.ts';
import { startLocalStack } from '../../lib/local/index.ts';

const TableName = 'counts';
const stack = await startLocalStack({ tables: { counts: ['id'] } });
const documents = DynamoDBDocument.from(new DynamoDBClient(stack.clientConfig));
afterAll(() => {
  documents.destroy();
  return stack.stop();
});

const setCount = (id: string, count: number, value = ':count') => ({
  TableName,
  Key: { id },
  UpdateExpression: `SET n = ${value}`,
  ExpressionAttributeValues: { ':count': count },
});

async function get(id: string): Promise<number> {
  const { Item } = await documents.get({ TableName, Key: { id }, ConsistentRead: true });
  return Item?.n ?? 0;
}

interface Protection {
  read(id: string, hold: Hold): Promise<number>;
  /** Builds the request while the hold is valid, and returns a function that sends it. */
  prepare(id: string, hold: Hold, count: number): () => Promise<unknown>;
}

const FENCE: Protection = {
  read: get,
  prepare(id, hold, count) {
    const input = hold.fence(setCount(id, count));
    return () => documents.update(input);
  },
};

const GUARD: Protection = {
  read: get,
  prepare(id, hold, count) {
    const TransactItems = [hold.guard(), { Update: setCount(id, count) }];
    return () => documents.transactWrite({ TransactItems });
  },
};

const FENCED_READ: Protection = {
  ...FENCE,
  async read(id, hold) {
    const input = {
      ...setCount(id, 0, 'if_not_exists(n, :count)'),
      ReturnValues: 'ALL_NEW' as const,
    };
    return (await documents.update(hold.fence(input))).Attributes?.n;
  },
};

const MOMENTS = ['before the read', 'after the read', 'after the write'] as const;
let items = 0;

/** A stale holder's write arrives at each moment of the next holder's work in turn. */
async function play({ read, prepare }: Protection, change: (count: number, by: number) => number) {
  const outcomes: string[] = [];
  for (const moment of MOMENTS) {
    items += 1;
    const id = `item ${items}`;
    const lock = stack.holdfast.lock(id);
    const sendLate = await lock.using(async (hold) =>
      prepare(id, hold, change(await read(id, hold), 1)),
    );
    let late = '';
    const reach = async (now: typeof moment) => {
      if (now === moment) late = await sendLate().then(() => 'applied', refusalOf);
    };
    await lock.using(async (hold) => {
      await reach('before the read');
      const count = await read(id, hold);
      await reach('after the read');
      await prepare(id, hold, change(count, 10))();
      await reach('after the write');
    });
    outcomes.push(`${late} ${await get(id)}`);
  }
  return outcomes;
}

function refusalOf(error: Error): string {
  if (/^(ConditionalCheckFailed|TransactionCanceled)/.test(error.name)) return 'refused';
  throw error;
}

const add = (count: number, by: number) => count + by;

test.each([
  ['a fence loses a change', FENCE, ['applied 11', 'applied 10', 'refused 10']],
  ['a guard loses no change', GUARD, ['refused 10', 'refused 10', 'refused 10']],
  ['a fenced read loses no change', FENCED_READ, ['applied 11', 'refused 10', 'refused 10']],
])('of a balance, %s', async (_, protection, outcomes) => {
  expect(await play(protection, add)).toEqual(outcomes);
});

test("with a fence, a copy of data from elsewhere ends with the next holder's value", async () => {
  const copy = (_count: number, source: number) => source;
  expect(await play(FENCE, copy)).toEqual(['applied 10', 'applied 10', 'refused 10']);
});

test.each([
  ['a fence lets the retries skip the newest event', FENCE, 6],
  ['a guard lets the retries apply the newest event', GUARD, 7],
])('if a late sequence number outlasts the next holder, %s', async (name, { prepare }, last) => {
  const lock = stack.holdfast.lock(name);
  const applied: number[] = [];
  /** Applies an event outside DynamoDB, and returns the write of its number, which it doesn't send. */
  const apply = (sequence: number, afterRead = async (): Promise<unknown> => undefined) =>
    lock.using(async (hold) => {
      if ((await get(name)) >= sequence) return undefined;
      await afterRead();
      applied.push(sequence);
      return prepare(name, hold, sequence);
    });
  const sendLate = await apply(7);
  await apply(6, async () => sendLate?.().catch(refusalOf));
  await apply(6);
  await apply(7);
  expect(applied.at(-1)).toBe(last);
});
