import { consumeInTransaction } from 'holdfast/sqs';
import type { Transaction } from 'holdfast/transaction';
import * as v from 'valibot';
import { Booking } from './messages.ts';
import { holdfast, shop, TableName } from './shop.ts';

const Show = v.optional(v.object({ left: v.number() }));

/** Decides a batch of bookings in few commits, each of which writes a show's item once. */
export const handler = holdfast.handler(
  consumeInTransaction(shop, 'sell', sell, { schema: Booking }),
);

async function sell(tx: Transaction, booking: Booking): Promise<void> {
  const key = { id: `show/${booking.show}` };
  const [item, stored] = await Promise.all([
    tx.get(TableName, key),
    tx.get(TableName, { id: booking.id }),
  ]);
  // A message that is redriven more than once can outlive its key.
  if (stored?.status !== 'queued') return;
  const show = v.parse(Show, item);
  if (!show || show.left < booking.seats) {
    // A thrown refusal isn't stored: the buyer would never see it, and a copy could still sell.
    tx.put(TableName, { ...booking, status: show ? 'sold out' : 'no such show' });
    return;
  }
  tx.update(TableName, key, { set: { left: show.left - booking.seats } });
  tx.put(TableName, { ...booking, status: 'booked' });
}
