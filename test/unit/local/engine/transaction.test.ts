import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import {
  DynamoDBDocumentClient,
  TransactGetCommand,
  TransactWriteCommand,
  UpdateCommand,
} from '@aws-sdk/lib-dynamodb';
import { expect, test } from 'vitest';
import { LocalEngine } from '../../../../lib/local/engine/local-engine.ts';
import { VirtualClock } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';

const TableName = 'coordination';

function add(pk: string, amount: number) {
  return {
    ...{ TableName, Key: { pk, sk: 'account' }, UpdateExpression: 'ADD amount :amount' },
    ExpressionAttributeValues: { ':amount': amount },
  };
}

guarantee(
  'concurrent transfers and reads always see the same total',
  { without: { 'local-requests-at-once': 'losesNoUpdate' } },
  async ({ Holdfast, startLocalTable }) => {
    await using local = await startLocalTable();
    await using holdfast = new Holdfast({ table: TableName, clientConfig: local.clientConfig });
    await holdfast.createTable();
    const client = new DynamoDBClient(local.clientConfig);
    const documents = DynamoDBDocumentClient.from(client);
    const transfer = [{ Update: add('a', -1) }, { Update: add('b', 1) }];
    const both = ['a', 'b'].map((pk) => ({ Get: { TableName, Key: { pk, sk: 'account' } } }));
    const sum = async () => {
      const read = await documents.send(new TransactGetCommand({ TransactItems: both }));
      return (read.Responses ?? []).reduce((total, { Item }) => total + (Item?.amount ?? 0), 0);
    };
    const round = async () => {
      const [found] = await Promise.all([
        sum(),
        documents.send(new TransactWriteCommand({ TransactItems: transfer })),
        documents.send(new UpdateCommand(add('a', 100))),
      ]);
      return found;
    };
    const found = await Promise.all(Array.from({ length: 30 }, round));
    const total = await sum();
    client.destroy();
    return {
      losesNoUpdate: total === 3_000,
      readsSeeWholeTransfers: found.every((amount) => amount % 100 === 0),
    };
  },
);

test('a request token is remembered for ten minutes', async () => {
  const clock = new VirtualClock();
  const engine = await LocalEngine.open(undefined, clock);
  await engine.respond('CreateTable', {
    ...{ TableName, BillingMode: 'PAY_PER_REQUEST' },
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
  });
  const Item = { pk: { S: 'a' } };
  const create = { TableName, Item, ConditionExpression: 'attribute_not_exists(pk)' };
  const input = { TransactItems: [{ Put: create }], ClientRequestToken: 'token' };
  await engine.respond('TransactWriteItems', input);
  await clock.advance(599_000);
  await engine.respond('TransactWriteItems', input);
  await clock.advance(1_000);
  const late = engine.respond('TransactWriteItems', input);
  await expect(late).rejects.toThrow('[ConditionalCheckFailed]');
  await engine.close();
});
