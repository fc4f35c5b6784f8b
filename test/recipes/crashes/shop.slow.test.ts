/** The ticket shop's functions. `inherited.slow.test.ts` runs the shop's own test of its orders. */
import { createHash } from 'node:crypto';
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

describeProgram(stack, "the shop's worker, which bills each order once", {
  ...readFunction('worker'),
  events: [1, 2].map((number) => sqsEvent([{ number, customer: 'ada', seats: number + 2 }])),
  async check() {
    expect(
      (await scan('data')).map(({ entries }) => entries),
      'both orders',
    ).toEqual([{ 1: 3, 2: 4 }]);
  },
  survivesLateWrites: true,
  controls: [
    {
      title: 'if it forgets the earlier entries',
      find: '...invoice?.entries,',
      replace: '',
      fault: 'none',
      violation: 'both orders',
    },
  ],
});

describeProgram(stack, "the shop's subscriber, which shows the published seats", {
  ...readFunction('changes'),
  events: await recordEvents(publish),
  setup: publish,
  async check() {
    expect(await scan('data')).toMatchObject([{ id: 'status', seats: 50, printers: [] }]);
  },
});

/** The queue drops a message whose content it has seen. */
const queued = new Set<string>();

describeProgram(stack, "the shop's API, which queues one booking for a request", {
  ...readFunction('bookings'),
  env: (url) => ({ AWS_ENDPOINT_URL_SQS: url, BOOKINGS_QUEUE_URL: `${url}/requested.fifo` }),
  services: {
    SendMessage({ MessageBody }: { MessageBody: string }) {
      queued.add(MessageBody);
      return { MD5OfMessageBody: createHash('md5').update(MessageBody).digest('hex') };
    },
  },
  events: [
    {
      headers: { 'idempotency-key': 'a' },
      requestContext: { http: { method: 'POST' }, authorizer: { iam: { userId: 'ada' } } },
      body: '{"show":"gala","seats":2}',
    },
  ],
  setup: () => queued.clear(),
  check(responses) {
    expect(responses).toMatchObject([{ statusCode: 202 }]);
    expect(Array.from(queued, (body) => JSON.parse(body))).toEqual([
      { id: '["booking","ada","a"]', show: 'gala', seats: 2 },
    ]);
  },
});

describeProgram(stack, "the shop's seller, which decides each booking once", {
  ...readFunction('seller'),
  events: [
    sqsEvent(
      [
        { id: 'ada', show: 'gala', seats: 2 },
        { id: 'bob', show: 'gala', seats: 4 },
      ],
      { group: 'gala' },
    ),
  ],
  setup: () => put('data', { id: 'show/gala', left: 5 }),
  async check(responses) {
    expect(responses).toEqual([{ batchItemFailures: [] }]);
    expect(await scan('data')).toMatchObject([
      { id: 'ada', status: 'booked' },
      { id: 'bob', status: 'sold out' },
      { id: 'show/gala', left: 3 },
    ]);
  },
});
