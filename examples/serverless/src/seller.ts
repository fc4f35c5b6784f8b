import type { SQSBatchResponse, SQSEvent, SQSRecord } from 'aws-lambda';
import { type Transaction, transactions } from 'holdfast/transaction';
import * as v from 'valibot';
import { Booking } from './queue.ts';
import { holdfast, TableName } from './shop.ts';

const Message = v.pipe(v.string(), v.parseJson(), Booking);
const Show = v.optional(v.object({ left: v.number() }));
const shop = transactions(holdfast, { tables: { [TableName]: ['id'] } });

/** Decides a batch of bookings in one commit. SQS gives a show to one invocation at a time. */
export const handler = holdfast.handler(
  async ({ Records }: SQSEvent): Promise<SQSBatchResponse> => {
    // Group commit goes on after an input that fails, so stop at a bad message beforehand.
    const readable = untilFailure(
      Records,
      ({ body }) => v.safeParse(Message, body).issues?.[0].message,
    );
    const bookings = readable.map(({ body }) => v.parse(Message, body));
    // If this throws, SQS delivers the whole batch again, and committed bookings are replays.
    // The key isn't the message's id, because a request that is repeated later is a new message.
    const results = await shop.transactAllSettled(bookings, sell, { key: ({ id }) => id });
    const errors = results.map((result) =>
      result.status === 'rejected' ? `${result.reason}` : undefined,
    );
    const done = untilFailure(readable, (_, index) => errors[index]);
    const failed = Records.filter((record) => !done.includes(record));
    return { batchItemFailures: failed.map(({ messageId }) => ({ itemIdentifier: messageId })) };
  },
);

async function sell(tx: Transaction, booking: Booking): Promise<void> {
  const key = { id: `show/${booking.show}` };
  const [item, decided] = await Promise.all([
    tx.get(TableName, key),
    tx.get(TableName, { id: booking.id }),
  ]);
  // Keys last a day, and a message can return from the dead-letter queue after that.
  if (decided) return;
  const show = v.parse(Show, item);
  if (!show || show.left < booking.seats) {
    // A thrown refusal isn't stored: the buyer would never see it, and a copy could still sell.
    tx.put(TableName, { ...booking, status: show ? 'sold out' : 'no such show' });
    return;
  }
  tx.update(TableName, key, { set: { left: show.left - booking.seats } });
  tx.put(TableName, { ...booking, status: 'booked' });
}

/** Returns the records before the first failure of their group. The rest must keep their order. */
function untilFailure(
  records: readonly SQSRecord[],
  errorOf: (record: SQSRecord, index: number) => string | undefined,
): SQSRecord[] {
  const stopped = new Set<string | undefined>();
  return records.filter((record, index) => {
    const error = errorOf(record, index);
    if (error !== undefined) {
      console.error(`message ${record.messageId} failed: ${error}`);
      stopped.add(record.attributes.MessageGroupId);
    }
    return !stopped.has(record.attributes.MessageGroupId);
  });
}
