import { DynamoDBClient, type TransactionCanceledException } from '@aws-sdk/client-dynamodb';
import {
  DynamoDBDocumentClient,
  TransactWriteCommand,
  type TransactWriteCommandInput,
} from '@aws-sdk/lib-dynamodb';
import { expect } from 'vitest';
import { Holdfast } from '../../../../lib/index.ts';
import { type RunningEngine, TABLE } from '../engines.ts';
import type { StoreTest } from './harness.ts';

/** Transactions that users send with the SDK's document client. */
export function transactionSuite(testOn: StoreTest): void {
  refusalTests(testOn);
  limitTests(testOn);
}

function refusalTests(testOn: StoreTest): void {
  testOn(
    'transaction: succeeds only while the guarding hold lasts',
    async ({ running, key, attributes }) => {
      const clientConfig = running.client;
      await using holdfast = new Holdfast({ table: TABLE, clientConfig, namespace: 'guards' });
      const hold = await holdfast.lock(key.pk).acquire();
      const guard = hold.guard();
      const write = (n: number) => transactWrite(running, [guard, put({ ...key, n })]);
      await write(1);
      await hold.release();
      await expect(write(2)).rejects.toThrow('[ConditionalCheckFailed, None]');
      expect(await attributes()).toEqual({ n: 1 });
    },
    'transactions',
  );

  testOn(
    'transaction: fails as a whole, with a reason for each item',
    async ({ running, key, given, attributes }) => {
      await given({ n: 1 });
      const onlyIfNew = { ConditionExpression: 'attribute_not_exists(pk)' };
      const showing = { ReturnValuesOnConditionCheckFailure: 'ALL_OLD' as const };
      const Key = { ...key, sk: 'missing' };
      const error = await transactWrite(running, [
        put({ ...key, sk: 'new' }),
        put({ ...key, n: 2 }, { ...onlyIfNew, ...showing }),
        { Update: { TableName: TABLE, Key, UpdateExpression: 'SET a = b' } },
      ]).catch((thrown: TransactionCanceledException) => thrown);
      const Item = { pk: { S: key.pk }, sk: { S: key.sk }, n: { N: '1' } };
      expect(error).toMatchObject({
        name: 'TransactionCanceledException',
        message: expect.stringContaining('[None, ConditionalCheckFailed, ValidationError]'),
        CancellationReasons: [
          { Code: 'None' },
          { Code: 'ConditionalCheckFailed', Message: 'The conditional request failed', Item },
          { Code: 'ValidationError', Message: expect.stringContaining('does not exist') },
        ],
      });
      expect(await attributes({ ...key, sk: 'new' })).toBeUndefined();
    },
    'transactions',
  );
}

function limitTests(testOn: StoreTest): void {
  testOn(
    'transaction: takes effect once per token, which no other one can use',
    async ({ running, key, attributes }) => {
      const add = (by: number) => ({
        Update: {
          ...{ TableName: TABLE, Key: key, UpdateExpression: 'ADD n :by' },
          ExpressionAttributeValues: { ':by': by },
        },
      });
      for (const _ of [1, 2]) await transactWrite(running, [add(1)], key.pk.slice(-36));
      expect(await attributes()).toEqual({ n: 1 });
      const other = transactWrite(running, [add(2)], key.pk.slice(-36));
      await expect(other).rejects.toThrow(
        expect.objectContaining({ name: 'IdempotentParameterMismatchException' }),
      );
    },
    'transactions',
  );

  testOn(
    'transaction: can have 100 different items and 4 MB',
    async ({ running, key }) => {
      const items = Array.from({ length: 101 }, (_, n) => put({ ...key, sk: `${n}` }));
      const large = items
        .slice(0, 11)
        .map(({ Put }) => put({ ...Put.Item, a: 'a'.repeat(390_000) }));
      await transactWrite(running, items.slice(1));
      const refused = (entries: Entries) => expect(transactWrite(running, entries)).rejects;
      await refused(items).toThrow('Member must have length less than or equal to 100');
      await refused(large).toThrow('4MB limit');
      await refused([put({ ...key }), put({ ...key })]).toThrow('multiple operations on one item');
    },
    'transactions of 100 items',
  );
}

type Entries = NonNullable<TransactWriteCommandInput['TransactItems']>;

function put(Item: Record<string, unknown>, condition = {}) {
  return { Put: { TableName: TABLE, Item, ...condition } };
}

async function transactWrite(
  { client: config }: RunningEngine,
  TransactItems: Entries,
  ClientRequestToken?: string,
) {
  const client = new DynamoDBClient(config ?? {});
  const command = new TransactWriteCommand({ TransactItems, ClientRequestToken });
  try {
    return await DynamoDBDocumentClient.from(client).send(command);
  } finally {
    client.destroy();
  }
}
