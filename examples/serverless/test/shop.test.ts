import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Holdfast } from 'holdfast';
import { group } from 'holdfast/group';
import { startLocalTable } from 'holdfast/local';
import { afterAll, expect, test, vi } from 'vitest';

// The functions read their environment when they load, so they are imported after this.
const local = await startLocalTable();
Object.assign(process.env, { AWS_ENDPOINT_URL_DYNAMODB: local.endpoint, AWS_REGION: 'local' });
Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'local', AWS_SECRET_ACCESS_KEY: 'local' });
Object.assign(process.env, { HOLDFAST_TABLE: 'coordination', DATA_TABLE: 'data' });
const { documents, holdfast, settings, TableName } = await import('../src/shop.ts');
const { takeOrder } = await import('../src/orders.ts');
const other = new Holdfast();
await other.createTable();
await new DynamoDB().createTable({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
});
await settings.publish({ ordersPerHour: 3, seats: 10 });
afterAll(() => Promise.all([holdfast.close(), other.close()]).then(local.stop));

const enqueue = vi.fn(async () => {});
const read = async (id: string) => (await documents.get({ TableName, Key: { id } })).Item;

async function invoke(name: string, event: object) {
  const { handler } = await import(`../src/${name}.ts`);
  return handler(event, { getRemainingTimeInMillis: () => 30_000 });
}

function order(userId: string, key: string, seats: number) {
  const request = { headers: { 'idempotency-key': key }, body: JSON.stringify({ seats }) };
  const requestContext = { authorizer: { iam: { userId } } };
  return takeOrder({ ...request, requestContext } as never, enqueue);
}

test('orders are idempotent, limited, and numbered without gaps', async () => {
  const [first, copy] = await Promise.all([order('ada', 'a', 2), order('ada', 'a', 2)]);
  expect(copy).toEqual(first);
  expect(enqueue).toHaveBeenCalledExactlyOnceWith({ number: 1, customer: 'ada', seats: 2 });
  expect(await order('ada', 'a', 3)).toMatchObject({ statusCode: 422 });
  expect(await order('ada', 'b', 1)).toMatchObject({ statusCode: 429 });
  expect(await order('bob', 'a', 9)).toMatchObject({ statusCode: 409 });
  enqueue.mockRejectedValueOnce(new Error('SQS is down'));
  await expect(order('bob', 'b', 8)).rejects.toThrow('SQS is down');
  expect(JSON.parse((await order('bob', 'b', 8)).body).number).toBe(2);
});

test('the worker fails only the message whose invoice is locked', async () => {
  await using _ = await other.lock('invoice/bob').acquire();
  const Records = ['ada', 'bob', 'ada'].map((customer, number) => {
    return { messageId: `${number}`, body: JSON.stringify({ number, customer, seats: 1 }) };
  });
  const { batchItemFailures } = await invoke('worker', { Records });
  expect(batchItemFailures).toEqual([{ itemIdentifier: '1' }]);
  expect(await read('invoice/ada')).toMatchObject({ entries: { 0: 1, 2: 1 } });
});

test('the status follows settings and members', async () => {
  await using _ = await group(other, 'printers').join({ id: 'lobby' });
  const event = { source: 'holdfast', 'detail-type': 'group.member-joined', detail: { v: 1 } };
  await invoke('changes', event);
  expect(await read('status')).toMatchObject({ seats: 10, printers: ['lobby'] });
});
