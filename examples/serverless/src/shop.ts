import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { Holdfast } from 'holdfast';
import { config } from 'holdfast/config';
import { transactions } from 'holdfast/transaction';
import { Settings } from './schemas.ts';

export const TableName = process.env.DATA_TABLE as string;
export const documents = DynamoDBDocument.from(new DynamoDBClient());
/** The SDK has no time limit, so a silent connection would keep a lock until Lambda's timeout. */
export const timeLimit = () => ({ abortSignal: AbortSignal.timeout(5_000) });

// `coordination.connect` has put the table and the namespace into the environment.
export const holdfast = new Holdfast();
export const shop = transactions(holdfast, { tables: { [TableName]: ['id'] } });

export const settings = config(holdfast, 'settings', {
  schema: Settings,
  fallback: { ordersPerHour: 20, seats: 100 },
});
