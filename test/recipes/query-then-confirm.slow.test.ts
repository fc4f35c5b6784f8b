/** The recipe needs a secondary index, which only the local stack has. */
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument, type QueryCommandInput } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { startLocalStack } from '../../lib/local/index.ts';
import { transactions } from '../../lib/transaction/index.ts';
import { type Edit, findRecipe } from './load.ts';

const stack = await startLocalStack({
  tables: {
    couriers: {
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [
        { AttributeName: 'id', AttributeType: 'S' },
        { AttributeName: 'availability', AttributeType: 'S' },
      ],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      GlobalSecondaryIndexes: [
        {
          IndexName: 'byAvailability',
          KeySchema: [{ AttributeName: 'availability', KeyType: 'HASH' }],
          Projection: { ProjectionType: 'KEYS_ONLY' },
        },
      ],
    },
  },
});
const client = DynamoDBDocument.from(new DynamoDBClient(stack.clientConfig));
const shop = transactions(stack.holdfast, { tables: { couriers: ['id'] } });
const NOBODY = 'no candidate is free';

const free = (id: string) =>
  client.put({ TableName: 'couriers', Item: { id, availability: 'free' } });

beforeEach(async () => {
  await stack.reset();
  await Promise.all(['ada', 'bob'].map(free));
});
afterAll(() => {
  client.destroy();
  return stack.stop();
});

/** Returns a function that resolves to an order's courier, or to the message of the error. */
function load(documents: object, edit?: Edit) {
  type Assign = (orderId: string) => Promise<{ value: string }>;
  const assign = findRecipe<Assign>(['assignCourier'], edit)({ documents, shop });
  return (orderId: string) =>
    assign(orderId).then(
      ({ value }) => value,
      ({ message }: Error) => message,
    );
}

/** Assigns three orders at once, while the index stays as it was at the first query. */
async function assignWithLaggingIndex(edit?: Edit): Promise<string[]> {
  let first: Promise<unknown> | undefined;
  const assign = load(
    { query: (input: QueryCommandInput) => (first ??= client.query(input)) },
    edit,
  );
  return (await Promise.all(['o1', 'o2', 'o3'].map(assign))).sort();
}

test('orders that find the same candidates get different couriers', async () => {
  expect(await assignWithLaggingIndex()).toEqual(['ada', 'bob', NOBODY]);
});

test('without the confirmation, one courier gets all orders', async () => {
  const couriers = await assignWithLaggingIndex({ find: "!== 'free'", replace: '=== undefined' });
  expect(couriers).toEqual(Array(3).fill(expect.stringMatching(/^(ada|bob)$/)));
  expect(new Set(couriers).size).toBe(1);
});

test('a repeated order keeps its courier, also when no other is free', async () => {
  const assign = load(client);
  const first = await assign('o1');
  expect(await assign('o1')).toBe(first);
  expect([first, await assign('o2')].sort()).toEqual(['ada', 'bob']);
  expect(await assign('o1')).toBe(first);
});

test('without the key, a repeated order takes a second courier', async () => {
  const assign = load(client, { find: 'key:', replace: 'key: undefined &&' });
  expect([await assign('o1'), await assign('o1')].sort()).toEqual(['ada', 'bob']);
});

test.each([
  ['thrown', 'eve', undefined],
  ['returned', NOBODY, { find: 'throw new Error', replace: 'return ' }],
])('after a refusal that was %s, the retry of an order gets: %s', async (_, expected, edit) => {
  const assign = load(client, edit);
  expect([await assign('o1'), await assign('o2'), await assign('o3')].at(-1)).toBe(NOBODY);
  await free('eve');
  expect(await assign('o3')).toBe(expected);
});
