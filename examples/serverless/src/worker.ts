import { consumeInTransaction } from 'holdfast/sqs';
import { type Transaction, transactions } from 'holdfast/transaction';
import { Order } from './queue.ts';
import { holdfast, TableName } from './shop.ts';

type Invoice = { entries: Record<number, number> };

const shop = transactions(holdfast, { tables: { [TableName]: ['id'] } });

/** Adds each order to its customer's invoice once, however often the API or SQS repeats it. */
export const handler = holdfast.handler(
  consumeInTransaction(shop, 'bill', bill, { schema: Order, id: (order) => order.number }),
);

async function bill(tx: Transaction, { number, customer, seats }: Order): Promise<void> {
  const id = `invoice/${customer}`;
  const invoice = await tx.get<Invoice>(TableName, { id });
  tx.put(TableName, { ...invoice, id, entries: { ...invoice?.entries, [number]: seats } });
}
