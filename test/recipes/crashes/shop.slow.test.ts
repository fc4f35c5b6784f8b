/** The ticket shop's functions. `inherited.slow.test.ts` runs the shop's own test of its orders and its worker. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { sqsEvent } from '../../../lib/local/index.ts';
import { describeProgram } from './program.ts';
import { startTables } from './tables.ts';

const { stack, put, scan, recordEvents } = await startTables({ data: ['id'] });
const folder = 'examples/serverless/src';
const readFunction = (name: string) => ({
  folder,
  source: readFileSync(`${folder}/${name}.ts`, 'utf8'),
});
const publish = () => config(stack.holdfast, 'settings').publish({ ordersPerHour: 5, seats: 50 });

describeProgram(stack, "the shop's subscriber, which shows the published seats", {
  ...readFunction('changes'),
  events: await recordEvents(publish),
  setup: publish,
  async check() {
    expect(await scan('data')).toMatchObject([{ id: 'status', seats: 50, printers: [] }]);
  },
});

const queue = await stack.addOutbox('bookings');

describeProgram(stack, "the shop's API, which queues one booking for a request", {
  ...readFunction('bookings'),
  events: [
    {
      headers: { 'idempotency-key': 'a' },
      requestContext: { http: { method: 'POST' }, authorizer: { iam: { userId: 'ada' } } },
      body: '{"show":"gala","seats":2}',
    },
  ],
  check(responses) {
    expect(responses).toMatchObject([{ statusCode: 202 }]);
    expect(queue.sent.map(({ message }) => message)).toEqual([
      { id: '["booking","ada","a"]', show: 'gala', seats: 2 },
    ]);
  },
});

const BOOKINGS = [
  { id: 'ada', show: 'gala', seats: 2 },
  { id: 'bob', show: 'gala', seats: 6 },
];

describeProgram(stack, "the shop's seller, which decides each booking once", {
  ...readFunction('seller'),
  events: [sqsEvent(BOOKINGS, { id: ({ id }) => id })],
  async setup() {
    await put('data', { id: 'show/gala', left: 5 });
    for (const booking of BOOKINGS) await put('data', { ...booking, status: 'queued' });
  },
  async check(responses) {
    expect(responses).toEqual([{ batchItemFailures: [] }]);
    expect(await scan('data')).toMatchObject([
      { id: 'ada', status: 'booked' },
      { id: 'bob', status: 'sold out' },
      { id: 'show/gala', left: 3 },
    ]);
  },
});
