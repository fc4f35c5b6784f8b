import { expect, test } from 'vitest';
import type { handler as fanOutHandler } from '../../../functions/fanout/handler.ts';
import { publish, recordsOf } from '../../unit/functions/fanout/records.ts';
import { startEventBridge } from './event-bridge-stub.ts';
import { loadHandler } from './load-handler.ts';
import { startSqs, UNREAD } from './sqs-stub.ts';

/** Gives the function a change from just before a time and one from then. Returns the announced. */
async function announceAround(
  seconds: number,
  queueUrl: string,
  busName = 'bus',
): Promise<string[]> {
  await using bus = await startEventBridge('bus');
  const handler = await loadHandler<typeof fanOutHandler>('fanout', {
    AWS_ENDPOINT_URL_EVENTBRIDGE: bus.endpoint,
    HOLDFAST_TABLE: 'coordination',
    HOLDFAST_EVENT_BUS: busName,
    HOLDFAST_FAILURES_QUEUE_URL: queueUrl,
  });
  const Records = recordsOf(publish('before', 1), publish('after', 1)).map((record, index) => ({
    ...record,
    dynamodb: { ...record.dynamodb, ApproximateCreationDateTime: seconds - 1 + index },
  }));
  expect(await handler({ Records })).toEqual({ batchItemFailures: [] });
  return bus.events.map(({ detail }) => detail.name);
}

test('the fan-out announces the changes since its queue was created', async () => {
  await using failures = await startSqs(UNREAD, 1);
  expect(await announceAround(failures.createdSeconds, failures.queueUrl)).toEqual(['after']);
});

test('the fan-out loses nothing if its queue does not respond', async () => {
  const failures = await startSqs(UNREAD, 1);
  await failures[Symbol.asyncDispose]();
  const names = await announceAround(failures.createdSeconds, failures.queueUrl);
  expect(names).toEqual(['before', 'after']);
});

const HOUR_SECONDS = 3_600;

test.each([
  ['history', 0, 23.5, 0],
  ['a backlog that is complete', 48, 22, 0],
  ['a backlog whose beginning may have expired', 48, 23.5, 1],
])('the fan-out and %s: deployed %d h ago, %d h old, %i notes', async (_, deployed, age, notes) => {
  await using failures = await startSqs(UNREAD, 1, deployed * HOUR_SECONDS);
  const seconds = Math.floor(Date.now() / 1_000) - age * HOUR_SECONDS;
  expect(await announceAround(seconds, failures.queueUrl)).toHaveLength(deployed === 0 ? 0 : 2);
  expect(failures.queue.sent).toBe(notes);
});

test('the fan-out leaves the events that it gives up in a note that SQS takes', async () => {
  const bodies: string[] = [];
  const consume = async ({ body }: { body: string }) => void bodies.push(body);
  await using failures = await startSqs({ ...UNREAD, consume }, 1, HOUR_SECONDS);
  const seconds = failures.createdSeconds + 1;
  expect(await announceAround(seconds, failures.queueUrl, 'missing\uFFFF')).toEqual([]);
  await expect.poll(() => bodies).toEqual([expect.not.stringContaining('\uFFFF')]);
  expect(JSON.parse(bodies[0] ?? '').events).toEqual(
    ['before', 'after'].map((name, index) => ({
      Source: 'holdfast',
      DetailType: 'config.changed',
      Detail: expect.stringContaining(`"name":"${name}"`),
      EventBusName: 'missing\uFFFF',
      Time: new Date((seconds - 1 + index) * 1_000).toISOString(),
    })),
  );
});
