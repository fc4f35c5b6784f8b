/** A function that sends two writes for each key of a batch through the SDK, as a lock would. */
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { Batch, BatchResult } from './batch.ts';

const client = new DynamoDB({ endpoint: `https://127.0.0.1:${process.env.LOOPBACK_TLS_PORT}` });

async function writeTwice(key: string): Promise<void> {
  const Key = { pk: { S: key }, sk: { S: 'lock' } };
  const ConditionExpression = 'attribute_not_exists(pk)';
  await client.putItem({ TableName: 'items', Item: Key, ConditionExpression });
  await client.deleteItem({ TableName: 'items', Key });
}

export async function handler({ keys }: Batch): Promise<BatchResult> {
  const results = await Promise.allSettled(keys.map(writeTwice));
  const failed = results.filter(({ status }) => status === 'rejected').length;
  return { failed, isLockLost: false };
}
