import type { LambdaFunctionURLEventWithIAMAuthorizer as Request } from 'aws-lambda';
import type { Transaction } from 'holdfast/transaction';
import * as v from 'valibot';
import { respond } from './http.ts';
import { Booking, bookings } from './messages.ts';
import { documents, holdfast, shop, TableName } from './shop.ts';

const Key = v.pipe(v.string(), v.regex(/^[ -~]{1,100}$/));
const Body = v.pipe(v.string(), v.parseJson(), v.omit(Booking, ['id']));

/** POST queues a booking, and GET with the same `Idempotency-Key` looks up its status. */
export const handler = holdfast.handler(async (request: Request) => {
  const requestId = request.headers['idempotency-key'];
  if (!v.is(Key, requestId))
    return respond(400, 'send an Idempotency-Key of 1 to 100 ASCII characters');
  const { authorizer, http } = request.requestContext;
  // With the customer in the id, no customer can see another's booking.
  const id = JSON.stringify(['booking', authorizer.iam.userId, requestId]);
  if (http.method === 'GET') {
    const { Item } = await documents.get({ TableName, Key: { id }, ConsistentRead: true });
    return Item ? describe(Item) : respond(404, 'no such booking');
  }
  const body = v.safeParse(Body, request.body);
  if (!body.success) return respond(400, 'send JSON such as {"show":"gala","seats":2}');
  return (await shop.transact((tx) => enqueue(tx, { id, ...body.output }))).value;
});

/** Touches no item that another buyer needs, so any number of these commit side by side. */
async function enqueue(tx: Transaction, booking: Booking) {
  const known = await tx.get(TableName, { id: booking.id });
  if (known?.show === booking.show && known.seats === booking.seats) return describe(known);
  if (known) return respond(422, 'this Idempotency-Key belongs to another booking');
  const queued = { ...booking, status: 'queued' };
  tx.put(TableName, queued);
  bookings.send(tx, booking);
  return describe(queued);
}

function describe({ show, seats, status }: Readonly<Record<string, unknown>>) {
  return respond(status === 'queued' ? 202 : 200, { show, seats, status });
}
