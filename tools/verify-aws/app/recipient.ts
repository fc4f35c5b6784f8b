import { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { SQSBatchResponse, SQSEvent } from 'aws-lambda';
import { ID_ATTRIBUTE } from '../../../lib/core/util/sqs.ts';
import { receivedKey } from './names.ts';

const dynamo = new DynamoDB({});

/** Notes the id of each message of the outbox in a table, where the checks look for it. */
export async function handler({ Records }: SQSEvent): Promise<SQSBatchResponse> {
  for (const { messageAttributes } of Records) {
    const Item = receivedKey('message', `${messageAttributes[ID_ATTRIBUTE]?.stringValue}`);
    await dynamo.putItem({ TableName: process.env.RECEIVED, Item });
  }
  return { batchItemFailures: [] };
}
