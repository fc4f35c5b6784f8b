import { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { BusEvent } from 'holdfast/functions';
import { receivedKey, revisionName } from './names.ts';

const dynamo = new DynamoDB({});

/** Notes each event in a table, where the checks look for it. */
export async function handler(event: BusEvent): Promise<void> {
  const { name, revision } = event.detail as { name: string; revision?: number };
  for (const noted of revision === undefined ? [name] : [name, revisionName(name, revision)]) {
    const Item = receivedKey(event['detail-type'], noted);
    await dynamo.putItem({ TableName: process.env.RECEIVED, Item });
  }
}
