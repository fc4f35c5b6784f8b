import { startLocalStack } from 'holdfast/local';
import { afterAll, afterEach, expect, test } from 'vitest';
import type { Booking } from '../src/queue.ts';

const stack = await startLocalStack({ tables: { data: ['id'] } });
afterAll(() => stack.stop());
// The functions read their environment when they load, so they are imported after this.
Object.assign(process.env, stack.env, { DATA_TABLE: 'data' });
const { documents, TableName } = await import('../src/shop.ts');
const { serveBooking } = await import('../src/bookings.ts');
const seller = await import('../src/seller.ts');

/** Every message that was sent. Its id is its index. */
const queue: object[] = [];
afterEach(() => {
  queue.length = 0;
  return stack.reset();
});

function send(MessageGroupId: string, body: string): void {
  queue.push({ messageId: `${queue.length}`, body, attributes: { MessageGroupId } });
}

/** Returns the ids of the messages that SQS would deliver again. */
async function deliver(Records = queue): Promise<string[]> {
  const { batchItemFailures } = await stack.invoke(seller.handler, { Records });
  return batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);
}

async function call(method: string, userId: string, payload?: object) {
  const requestContext = { http: { method }, authorizer: { iam: { userId } } };
  const request = { headers: { 'idempotency-key': 'a' }, body: JSON.stringify(payload) };
  const enqueue = async (booking: Booking) => send(booking.show, JSON.stringify(booking));
  const { statusCode, body } = await serveBooking({ ...request, requestContext } as never, enqueue);
  return statusCode === 200 ? JSON.parse(body).status : statusCode;
}

const book = (userId: string, seats: number, show = 'gala') =>
  call('POST', userId, { show, seats });
const lookUp = (...userIds: string[]) => Promise.all(userIds.map((id) => call('GET', id)));
const offer = (left: unknown, show = 'gala') =>
  documents.put({ TableName, Item: { id: `show/${show}`, left } });
const left = async () => (await documents.get({ TableName, Key: { id: 'show/gala' } })).Item?.left;

test('bookings are decided in order, and each buyer finds only their own result', async () => {
  await offer(3);
  expect(await book('ada', 2)).toBe(202);
  await book('bob', 2);
  await book('eve', 1);
  await book('joe', 1, 'opera');
  expect(await lookUp('ada')).toEqual([404]);
  expect(await deliver()).toEqual([]);
  expect(await lookUp('ada', 'bob', 'eve')).toEqual(['booked', 'sold out', 'booked']);
  expect(await lookUp('joe', 'zoe')).toEqual(['no such show', 404]);
  expect(await left()).toBe(0);
});

test('a redelivery sells nothing again, and a refusal stays', async () => {
  await offer(3);
  await book('ada', 2);
  await book('bob', 2);
  await deliver();
  await offer(10);
  expect(await deliver()).toEqual([]);
  expect(await lookUp('ada', 'bob')).toEqual(['booked', 'sold out']);
  expect(await left()).toBe(10);
});

test('a message that outlives its key sells nothing again', async () => {
  await offer(5);
  await book('ada', 2);
  await deliver();
  const { Items = [] } = await documents.scan({ TableName });
  await stack.reset();
  for (const Item of Items) await documents.put({ TableName, Item });
  expect(await deliver()).toEqual([]);
  expect(await left()).toBe(3);
});

test('the first booking with an Idempotency-Key counts', async () => {
  await offer(10);
  for (const seats of [2, 2, 3]) await book('ada', seats);
  expect(await deliver()).toEqual([]);
  expect(await left()).toBe(8);
  expect([await book('ada', 2), await book('ada', 3)]).toEqual(['booked', 422]);
});

test('a bad message holds back the later ones of its show only', async () => {
  await Promise.all([offer(5), offer(5, 'opera')]);
  await book('ada', 1);
  send('gala', 'not a booking');
  await book('bob', 1);
  await book('eve', 1, 'opera');
  expect(await deliver()).toEqual(['1', '2']);
  expect(await lookUp('ada', 'bob', 'eve')).toEqual(['booked', 404, 'booked']);
  expect(await deliver(queue.slice(2, 3))).toEqual([]);
  expect(await left()).toBe(3);
});

test('bookings whose transaction fails are decided by a later delivery', async () => {
  await Promise.all([offer('many'), offer(5, 'opera')]);
  await book('ada', 1);
  await book('bob', 1);
  await book('eve', 1, 'opera');
  expect(await deliver()).toEqual(['0', '1']);
  await offer(1);
  expect(await deliver(queue.slice(0, 2))).toEqual([]);
  expect(await lookUp('ada', 'bob', 'eve')).toEqual(['booked', 'sold out', 'booked']);
});

test('a bad request never reaches the queue', async () => {
  expect([await book('ada', 0), await book('ada', 1, 'two words')]).toEqual([400, 400]);
  expect(queue).toEqual([]);
});
