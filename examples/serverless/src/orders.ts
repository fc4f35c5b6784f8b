import type { LambdaFunctionURLEventWithIAMAuthorizer as Request } from 'aws-lambda';
import { isHoldfastError } from 'holdfast';
import { sequence } from 'holdfast/naming';
import { once } from 'holdfast/once';
import { rateLimit } from 'holdfast/rate-limit';
import { type Transaction, transactions } from 'holdfast/transaction';
import * as v from 'valibot';
import { type Order, sendToWorker } from './queue.ts';
import { Count, holdfast, settings, TableName } from './shop.ts';

const Body = v.pipe(v.string(), v.parseJson(), v.object({ seats: Count }));
const shop = transactions(holdfast, { tables: { [TableName]: ['id'] } });

export const handler = holdfast.handler((request: Request) => takeOrder(request, sendToWorker));

/** Sells seats. A request can be repeated safely with the same `Idempotency-Key`. */
export async function takeOrder(request: Request, enqueue: (order: Order) => Promise<void>) {
  const body = v.safeParse(Body, request.body);
  const requestId = request.headers['idempotency-key'];
  if (!body.success || !requestId || requestId.length > 100) {
    return respond(400, 'send an Idempotency-Key, and JSON such as {"seats":2}');
  }
  const customer = request.requestContext.authorizer.iam.userId;
  const { ordersPerHour: limit, seats: capacity } = (await settings.get()).value;
  const rate = await rateLimit(holdfast, 'orders', { limit, perMs: 3_600_000 }).tryTake(customer);
  const retryAfter = { 'retry-after': Math.ceil(rate.retryAfterMs / 1_000) };
  if (!rate.allowed) return respond(429, 'too many orders', retryAfter);

  const key = `${customer}/${requestId}`;
  const { seats } = body.output;
  // After a crash this runs again. The transaction's key then returns the first order.
  const place = async () => {
    const { value } = await shop.transact((tx) => sell(tx, customer, seats, capacity), { key });
    if (value === null) return respond(409, 'sold out');
    await enqueue(value);
    return respond(201, value);
  };
  return once(holdfast, key, place, { fingerprint: body.output }).catch((error) => {
    if (!isHoldfastError(error, 'fingerprint-mismatch')) throw error;
    return respond(422, 'this Idempotency-Key belongs to another order');
  });
}

async function sell(tx: Transaction, customer: string, seats: number, capacity: number) {
  const sales = await tx.get(TableName, { id: 'sales' });
  const sold = Number(sales?.sold ?? 0) + seats;
  if (sold > capacity) return null;
  // Taken within the transaction, so order numbers have no gaps.
  const order = { number: await tx.next(sequence(holdfast, 'orders')), customer, seats };
  tx.put(TableName, { id: 'sales', sold });
  tx.put(TableName, { id: `order/${order.number}`, ...order });
  return order;
}

function respond(statusCode: number, body: unknown, headers = {}) {
  return { statusCode, headers, body: JSON.stringify(body) };
}
