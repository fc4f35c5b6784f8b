import type { SQSEvent } from 'aws-lambda';
import { expect, test } from 'vitest';
import { sqsEvent } from '../../../lib/testing/index.ts';

test("an event fits Lambda's type, and sends a text as it is and anything else as JSON", () => {
  const { Records }: SQSEvent = sqsEvent(['a text', { id: 7 }]);
  const common = { eventSource: 'aws:sqs', attributes: { ApproximateReceiveCount: '1' } };
  expect(Records).toMatchObject([
    { ...common, body: 'a text', eventSourceARN: expect.stringMatching(/:queue$/) },
    { ...common, body: '{"id":7}' },
  ]);
  expect(Records[0]?.messageAttributes).toEqual({});
});

test('a message that is sent again has another messageId', () => {
  const ids = [1, 2].flatMap(() => sqsEvent(['a', 'a']).Records.map((each) => each.messageId));
  expect(new Set(ids).size).toBe(4);
});

test('an event with groups is that of a FIFO queue, unless it names its queue', () => {
  const options = { id: (_: string, index: number) => index, group: (body: string) => body };
  expect(sqsEvent(['ada'], { ...options, receiveCount: 3 }).Records[0]).toMatchObject({
    eventSourceARN: expect.stringMatching(/\.fifo$/),
    attributes: { MessageGroupId: 'ada', ApproximateReceiveCount: '3' },
    messageAttributes: { 'holdfast-id': { stringValue: '0' } },
  });
  const queue = 'arn:aws:sqs:eu-west-1:123456789012:fair';
  const [record] = sqsEvent(['a'], { queue, group: 'ada' }).Records;
  expect(record).toMatchObject({ eventSourceARN: queue, awsRegion: 'eu-west-1' });
});

test.each<readonly [unknown, object]>([
  ['text', {}],
  [[], {}],
  [[undefined], {}],
  [[''], {}],
  [['a'], { id: '7' }],
  [['a'], { group: 7 }],
  [['a'], { queue: 7 }],
  [['a'], { receiveCount: 0 }],
  [['a'], { fifo: true }],
])('the messages %j with the options %j are refused', (messages, options) => {
  const build = () => sqsEvent(messages as never, options);
  expect(build).toThrow(expect.objectContaining({ code: 'invalid-argument' }));
});
