import {
  type DynamoDBClient as Client,
  DynamoDBClient,
  TransactGetItemsCommand,
  type TransactionCanceledException,
  TransactWriteItemsCommand,
  type TransactWriteItemsCommandInput,
} from '@aws-sdk/client-dynamodb';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { wholeNumber } from '../../support/runner/whole-number.ts';
import { ENGINES, freshKey, TABLE, useEngine } from './engines.ts';

/** Run more for a release: `HOLDFAST_CASES=20000 npx vitest run test/integration/conformance/random-trans`. */
const TRANSACTIONS_MIN = wholeNumber('HOLDFAST_CASES', process.env.HOLDFAST_CASES ?? 300);
const TIMEOUT_MS = 60_000 + 30 * TRANSACTIONS_MIN;
/** Few ids, so that items often exist, and some transactions name an item twice. */
const IDS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];

const CONDITIONS = [
  ...Array(9).fill(undefined),
  ...['attribute_exists(pk)', 'attribute_not_exists(pk)'],
  ...['n = :n', 'n < :n', 'attribute_not_exists(m) OR m > :n'],
];
/** `n + :n` is invalid if the item has no `n`. */
const UPDATES = ['SET n = n + :n', 'ADD n :n', 'SET m = :n', 'SET m = :n REMOVE n', 'REMOVE m'];

const entry = fc.record({
  kind: fc.constantFrom('Put', 'Update', 'Delete', 'ConditionCheck'),
  id: fc.constantFrom(...IDS),
  n: fc.integer({ min: 0, max: 3 }),
  condition: fc.constantFrom<string | undefined>(...CONDITIONS),
  update: fc.constantFrom(...UPDATES),
  shows: fc.constantFrom('ALL_OLD', 'NONE', undefined),
});

const transaction = fc.record({
  entries: fc.array(entry, { minLength: 1, maxLength: 3 }),
  /** Sometimes the same for two transactions. */
  token: fc.oneof(
    { weight: 9, arbitrary: fc.constant(undefined) },
    { weight: 1, arbitrary: fc.constantFrom('1', '2', '3') },
  ),
  isRepeated: fc.boolean(),
});
type Transaction = typeof transaction extends fc.Arbitrary<infer Value> ? Value : never;

function inputOf({ entries, token }: Transaction, pk: string): TransactWriteItemsCommandInput {
  const TransactItems = entries.map(({ kind, id, n, condition, update, shows }) => {
    const Key = { pk: { S: pk }, sk: { S: id } };
    const ConditionExpression =
      condition ?? (kind === 'ConditionCheck' ? 'attribute_exists(sk)' : undefined);
    const UpdateExpression = kind === 'Update' ? update : undefined;
    const usesNumber = `${ConditionExpression} ${UpdateExpression}`.includes(':n');
    return {
      [kind]: {
        TableName: TABLE,
        ...(kind === 'Put' ? { Item: { ...Key, n: { N: `${n}` } } } : { Key }),
        ...{ ConditionExpression, UpdateExpression },
        ReturnValuesOnConditionCheckFailure: shows,
        ExpressionAttributeValues: usesNumber ? { ':n': { N: `${n}` } } : undefined,
      },
    };
  });
  return { TransactItems, ClientRequestToken: token && `${pk.slice(-30)}-${token}` };
}

/** Result for the client: accepted, or an error with its reasons. */
async function responseOf(client: Client, input: TransactWriteItemsCommandInput) {
  try {
    await client.send(new TransactWriteItemsCommand(input));
    return { name: 'accepted' };
  } catch (error) {
    const { message, CancellationReasons } = error as TransactionCanceledException;
    const { name } = error as Error;
    // The message is DynamoDB's, and dynoxide has another one.
    if (name === 'IdempotentParameterMismatchException') return { name };
    return { name, message, CancellationReasons };
  }
}

async function rowsOf(client: Client, pk: string) {
  const TransactItems = IDS.map((id) => ({
    Get: { TableName: TABLE, Key: { pk: { S: pk }, sk: { S: id } } },
  }));
  return (await client.send(new TransactGetItemsCommand({ TransactItems }))).Responses;
}

const COMPARED = ENGINES.filter(({ name }) => name === 'embedded table' || name === 'dynoxide');

describe('the embedded table and dynoxide', () => {
  const running = COMPARED.map(useEngine);

  test(`agree on ${TRANSACTIONS_MIN} random transactions`, { timeout: TIMEOUT_MS }, async (ctx) => {
    for (const { unavailable } of COMPARED) if (unavailable !== undefined) ctx.skip(unavailable);
    const clients = running.map((engine) => new DynamoDBClient(engine().client ?? {}));
    const tally = new Map<string, number>();
    const play = async (transactions: readonly Transaction[]) => {
      const { pk } = freshKey();
      const onBoth = <Result>(ask: (client: Client) => Promise<Result>) =>
        Promise.all(clients.map(ask));
      for (const each of transactions) {
        const input = inputOf(each, pk);
        for (const _ of each.isRepeated ? [1, 2] : [1]) {
          const [response, expected] = await onBoth((client) => responseOf(client, input));
          expect(response).toEqual(expected);
          tally.set(`${response?.name}`, (tally.get(`${response?.name}`) ?? 0) + 1);
        }
      }
      const [rows, expectedRows] = await onBoth((client) => rowsOf(client, pk));
      expect(rows).toEqual(expectedRows);
    };
    const sequence = fc.array(transaction, { minLength: 20, maxLength: 40 });
    const count = () => [...tally.values()].reduce((sum, each) => sum + each, 0);
    for (let seed = 1; count() < TRANSACTIONS_MIN; seed += 1) {
      await fc.assert(fc.property(sequence, play), { numRuns: 5, seed });
    }
    for (const client of clients) client.destroy();
    console.info('responses:', tally);
    // Check that the generator covers every kind of response.
    for (const name of ['accepted', 'TransactionCanceledException', 'ValidationException']) {
      expect(tally.get(name)).toBeGreaterThan(TRANSACTIONS_MIN / 20);
    }
    expect(tally.get('IdempotentParameterMismatchException')).toBeGreaterThan(0);
  });
});
