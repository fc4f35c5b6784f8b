import { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { BusEvent } from 'holdfast/functions';
import { receivedKey } from './names.ts';

const dynamo = new DynamoDB({});

/** Notes each event in a table, where the checks look for it. */
export async function handler(event: BusEvent): Promise<void> {
  const Item = receivedKey(event['detail-type'], (event.detail as { name: string }).name);
  await dynamo.putItem({ TableName: process.env.RECEIVED, Item });
}
