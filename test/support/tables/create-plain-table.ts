import { DynamoDB, type DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';

/** Creates a table without a stream or an index. Its keys are strings. */
export async function createPlainTable(
  config: DynamoDBClientConfig,
  TableName: string,
  keys: readonly string[] = ['id'],
): Promise<void> {
  const client = new DynamoDB(config);
  await client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: keys.map((AttributeName, at) => ({ AttributeName, KeyType: at ? 'RANGE' : 'HASH' })),
    AttributeDefinitions: keys.map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
  });
  client.destroy();
}
