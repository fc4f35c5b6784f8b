import { expect, test } from 'vitest';
import { onChanges } from '../../../functions/index.ts';
import { guarantee } from '../../mutation/control.ts';

const detail = { v: 1, namespace: 'default', name: 'it', revision: 1, change: 'changed' };
const event = { source: 'holdfast', 'detail-type': 'config.changed', detail };
const body = JSON.stringify(event);
const record = { eventSource: 'aws:sqs', body };
const order = { eventSource: 'aws:sqs', body: '{"order":7,"source":"holdfast"}' };

function subscribe(create = onChanges) {
  const names: string[] = [];
  const handler = create({ 'config.changed': ({ name }) => names.push(name) });
  return { names, handle: (input: unknown) => handler(input as never) };
}

guarantee(
  'a batch with an event is handled or fails, so that its queue keeps it',
  { without: 'wrapped-event-counts-as-handled' },
  async (library) => {
    const { names, handle } = subscribe(library.onChanges);
    return handle({ Records: [record] }).then(
      () => names.length > 0,
      () => true,
    );
  },
);

test.each<[string, unknown]>([
  ['a batch from SQS that begins with a foreign record', { Records: [order, record] }],
  ['a batch from SNS', { Records: [{ EventSource: 'aws:sns', Sns: { Message: body } }] }],
  ['SNS behind SQS', { Records: [{ body: JSON.stringify({ Message: body }, null, 2) }] }],
  ['a batch from Kinesis', { Records: [{ kinesis: { data: btoa(body) } }] }],
  ['a batch of details', { Records: [{ body: JSON.stringify(detail) }] }],
  ['a list of events', [event]],
  ['a single record', record],
  ['an unparsed body', body],
  ["a state machine's input", { Payload: { input: event } }],
  ["a message of Lambda's failure destination", { version: '1.0', requestPayload: event }],
  ['a bare detail', detail],
  ['an event without its source', { 'detail-type': 'config.changed', detail }],
  ['an event without its type', { source: 'holdfast', detailType: 'config.changed', detail }],
  ['an event with an unparsed detail', { ...event, detail: JSON.stringify(detail) }],
  ['an event without a detail', { ...event, detail: null }],
])('a subscriber throws for %s, and reacts to the advised call', async (_, input) => {
  const { names, handle } = subscribe();
  await expect(handle(input)).rejects.toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining('JSON.parse(record.body)'),
  });
  await handle(JSON.parse(record.body));
  expect(names).toEqual(['it']);
});

test.each<[string, unknown]>([
  ['an empty ping', {}],
  ['no event', null],
  ['a text', 'ping'],
  ['a text that begins like JSON', '{ping'],
  ['a warmer', { source: 'serverless-plugin-warmup' }],
  ['an empty batch', { Records: [] }],
  ['foreign records', { Records: [order, { eventSource: 'aws:dynamodb' }] }],
  [
    'a foreign event that quotes one',
    { source: 'aws.states', 'detail-type': 'A', detail: { body } },
  ],
  ['a new type', { ...event, 'detail-type': 'new.type' }],
  ['a type without a callback', { ...event, 'detail-type': 'lock.released', detail: {} }],
  ['a newer format', { ...event, detail: { v: 2 } }],
])('a subscriber ignores %s', async (_, input) => {
  const { names, handle } = subscribe();
  await handle(input);
  expect(names).toEqual([]);
});
