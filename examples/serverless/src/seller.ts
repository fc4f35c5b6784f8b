import { hash } from 'node:crypto';
import { consumeInTransaction } from 'holdfast/sqs';
import { type Transaction, transactions } from 'holdfast/transaction';
import * as v from 'valibot';
import { Booking } from './queue.ts';
import { holdfast, TableName } from './shop.ts';

const Show = v.optional(v.object({ left: v.number() }));
const shop = transactions(holdfast, { tables: { [TableName]: ['id'] } });

/** Decides a batch of bookings in one commit. SQS gives a show to one invocation at a time. */
export const handler = holdfast.handler(
  consumeInTransaction(shop, 'sell', sell, {
    schema: Booking,
    // The buyer chooses a part of the id. Holdfast would refuse one that ends with `undefined`.
    id: (booking) => hash('sha256', booking.id),
    // The first booking with an id counts. Another one must not fail, which would stop its show.
    fingerprint: () => null,
  }),
);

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
