import type { SQSBatchItemFailure, SQSEvent } from 'aws-lambda';
import type { Hold } from 'holdfast';
import type { Order } from './queue.ts';
import { documents, holdfast, TableName, timeLimit } from './shop.ts';

/** Adds orders to their customers' invoices. SQS delivers only the failed ones again. */
export const handler = holdfast.handler(async ({ Records }: SQSEvent) => {
  const batchItemFailures: SQSBatchItemFailure[] = [];
  for (const { body, messageId } of Records) {
    try {
      const order: Order = JSON.parse(body);
      const id = `invoice/${order.customer}`;
      await holdfast.lock(id).using((hold) => bill(hold, id, order), { timeoutMs: 2_000 });
    } catch (error) {
      console.error(`message ${messageId} failed: ${error}`);
      batchItemFailures.push({ itemIdentifier: messageId });
    }
  }
  return { batchItemFailures };
});

async function bill(hold: Hold, id: string, order: Order): Promise<void> {
  const update = (UpdateExpression: string, entries: object) => {
    const input = { TableName, Key: { id }, ExpressionAttributeValues: { ':entries': entries } };
    return documents.update(
      hold.fence({ ...input, UpdateExpression, ReturnValues: 'ALL_NEW' as const }),
      timeLimit(),
    );
  };
  // Reads by a fenced write, so that no earlier holder can change the invoice from here on.
  const { Attributes } = await update('SET entries = if_not_exists(entries, :entries)', {});
  // By order number, because a repeated request or SQS can deliver an order twice.
  await update('SET entries = :entries', { ...Attributes?.entries, [order.number]: order.seats });
}
