/** Three correct handlers. Each counts its different events in the item `total`. */
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { once } from '../../lib/api/once.ts';
import { Holdfast } from '../../lib/index.ts';
import { transactions } from '../../lib/transaction/index.ts';

const holdfast = new Holdfast();
const table = DynamoDBDocument.from(new DynamoDB());
const shop = transactions(holdfast, { tables: { data: ['id'] } });
const TableName = 'data';
const Key = { id: 'total' };

export const byTransaction = holdfast.handler(async (key: string) => {
  await shop.transact((tx) => tx.update(TableName, Key, { add: { count: 1 }, mustExist: false }), {
    key,
  });
});

/** Takes only one event. */
export const byOnce = holdfast.handler((key: string) =>
  once(holdfast, key, async () => {
    await table.put({ TableName, Item: { ...Key, count: 1 } });
  }),
);

export const byLock = holdfast.handler((key: string) =>
  holdfast.lock('total').using(async (hold) => {
    const { Item } = await table.get({ TableName, Key, ConsistentRead: true });
    const seen = new Set([...(Item?.seen ?? []), key]);
    const Put = { TableName, Item: { ...Key, seen, count: seen.size } };
    await table.transactWrite({ TransactItems: [hold.guard(), { Put }] });
  }),
);
