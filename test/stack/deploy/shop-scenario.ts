import assert from 'node:assert/strict';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { SQS } from '@aws-sdk/client-sqs';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { config } from '../../../lib/config/index.ts';
import { group } from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import type { DeployedStack } from './deployed-stack.ts';

/** Uses the deployed `examples/serverless` as a customer and as an operator. */
export async function runShop(stack: DeployedStack): Promise<void> {
  const clientConfig = stack.gateway.clientConfig();
  const table = stack.nameOf('DynamoDB::GlobalTable', 'Coordination');
  const TableName = stack.nameOf('DynamoDB::GlobalTable', 'Data');
  await using operator = new Holdfast({ table, clientConfig });
  const documents = DynamoDBDocument.from(new DynamoDBClient(clientConfig));
  const untilItem = (id: string, attribute: string, expected: unknown) =>
    stack.until(async () => {
      const { Item } = await documents.get({ TableName, Key: { id } });
      assert.deepEqual(Item?.[attribute], expected);
    });
  const orders = stack.function('orders');
  const call = async (
    method: string,
    rawPath: string,
    key: string,
    body: object,
    userId = 'ada',
  ) => {
    const { statusCode } = await orders.invoke<{ statusCode: number }>({
      rawPath,
      headers: { 'idempotency-key': key },
      body: JSON.stringify(body),
      requestContext: { http: { method }, authorizer: { iam: { userId } } },
    });
    return statusCode;
  };
  const order = (key: string, seats: number, userId?: string) =>
    call('POST', '/', key, { seats }, userId);

  await config(operator, 'settings').publish({ ordersPerHour: 5, seats: 10 });
  await untilItem('status', 'seats', 10);
  const printer = await group(operator, 'printers').join({ id: 'lobby' });
  await untilItem('status', 'printers', ['lobby']);
  await printer.leave();
  await untilItem('status', 'printers', []);

  // The first sweep tells the relay the queue of each outbox.
  await stack.fireSchedules('rate(1 minute)');
  assert.equal(await order('a', 0), 400);
  assert.equal(await order('a', 2), 201);
  assert.equal(await order('a', 2), 201);
  assert.equal(await order('a', 3), 422);
  assert.equal(await order('b', 9), 409);
  assert.equal(await order('c', 3), 201);
  assert.equal(await order('d', 1), 429);
  assert.equal(await call('PUT', '/1', 'e', { card: 'good' }), 202);
  assert.equal(await call('PUT', '/2', 'f', { card: 'declined' }), 202);
  await untilItem('order/1', 'state', 'paid');
  await untilItem('sales', 'sold', 2);

  await documents.put({ TableName, Item: { id: 'show/gala', left: 3 } });
  await bookThreeSeats(stack);
  await untilItem('show/gala', 'left', 0);

  // Negative control: without one action of the grant, an order fails.
  const { policies, denied } = stack.gateway;
  const granted = JSON.stringify(policies.get(orders.role));
  policies.set(orders.role, JSON.parse(granted.replaceAll(':UpdateItem', ':GetItem')));
  await assert.rejects(order('e', 1, 'bob'), /access-denied/);
  assert.match(denied.splice(0).join(), /dynamodb:UpdateItem/);
}

/** Sends bookings through the shop's own queue, and looks up their results. */
async function bookThreeSeats(stack: DeployedStack): Promise<void> {
  const call = (method: string, userId: string, seats?: number) =>
    stack.function('bookings').invoke<{ statusCode: number; body: string }>({
      headers: { 'idempotency-key': 'a' },
      body: seats && JSON.stringify({ show: 'gala', seats }),
      requestContext: { http: { method }, authorizer: { iam: { userId } } },
    });
  const buyers = [
    ['ada', 2, 'booked'],
    ['ada', 2, 'booked'],
    ['bob', 4, 'sold out'],
    ['eve', 1, 'booked'],
  ] as const;
  for (const [userId, seats] of buyers) {
    assert.equal((await call('POST', userId, seats)).statusCode, 202);
  }
  const sqs = new SQS(stack.gateway.clientConfig());
  const QueueUrl = stack.nameOf('SQS::Queue', 'Requested');
  await sqs.sendMessage({ QueueUrl, MessageBody: 'not a booking' });
  await stack.until(async () => {
    for (const [userId, seats, status] of buyers) {
      const { body } = await call('GET', userId);
      assert.deepEqual(JSON.parse(body), { show: 'gala', seats, status });
    }
    const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] });
    assert.equal(Attributes?.ApproximateNumberOfMessagesNotVisible, '1', 'only the bad one stays');
  });
}
