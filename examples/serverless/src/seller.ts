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
    const messages = Records.flatMap(read);
    const bookings = messages.map(({ booking }) => booking);
    // If this throws, SQS delivers the whole batch again, and committed bookings are replays.
    // The key isn't the message's id, because a request that is repeated later is a new message.
    const results = await shop.transactAllSettled(bookings, sell, { key: ({ id }) => id });
    // Lambda's rule for FIFO queues is to also report the messages after a failed one. Those are
    // already decided, and return as replays. So a failed booking gets only the seats that they leave.
    const stopped = new Set<string>();
    const failed = messages.filter(({ messageId, booking }, index) => {
      const result = results[index];
      if (result?.status === 'rejected') {
        console.error(`message ${messageId} failed: ${result.reason}`);
        stopped.add(booking.show);
      }
      return stopped.has(booking.show);
    });
    return { batchItemFailures: failed.map(({ messageId }) => ({ itemIdentifier: messageId })) };
  },
);

/** Drops a message that is no booking. Every delivery would fail, and stop its show meanwhile. */
function read({ messageId, body }: SQSRecord): { messageId: string; booking: Booking }[] {
  const { success, output, issues } = v.safeParse(Message, body);
  if (success) return [{ messageId, booking: output }];
  console.error(`message ${messageId} is dropped: ${issues[0].message}. Its body: ${body}`);
  return [];
}

async function sell(tx: Transaction, booking: Booking): Promise<void> {
  const key = { id: `show/${booking.show}` };
  const [item, decided] = await Promise.all([
    tx.get(TableName, key),
    tx.get(TableName, { id: booking.id }),
  ]);
  // A message that is redriven more than once can outlive its key.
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
