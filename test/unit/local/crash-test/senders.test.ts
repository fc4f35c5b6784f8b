import { describe, expect, it } from 'vitest';
import {
  fifoGroupsOf,
  findConcurrent,
  isAsynchronous,
} from '../../../../lib/local/crash-test/senders.ts';

it.each([
  [{ Records: [{ EventSource: 'aws:sns' }] }, true],
  [{ Records: [{ eventSource: 'aws:s3' }] }, true],
  [{ 'detail-type': 'Order placed' }, true],
  [{ Records: [{ eventSource: 'aws:sqs' }] }, false],
  [{ Records: [{ eventSource: 'aws:dynamodb' }] }, false],
  [null, false],
])('only Lambda retries the event %j: %s', (event, expected) => {
  expect(isAsynchronous(event)).toBe(expected);
});

describe('a queue', () => {
  /** Each message is its queue and its group, of which a dash leaves one out. */
  const groupsOf = (event: string) =>
    fifoGroupsOf({
      Records: event.split('+').map((message) => {
        const [eventSourceARN, MessageGroupId] = message
          .split('/')
          .map((part) => (part === '-' ? undefined : part));
        return { eventSourceARN, attributes: { MessageGroupId } };
      }),
    });

  it.each([
    ['q.fifo/a q.fifo/a', []],
    ['-/a -/a', []],
    ['q.fifo/a+q.fifo/b q.fifo/b', []],
    ['q.fifo/a q.fifo/b', [1]],
    ['q.fifo/a r.fifo/a', [1]],
    ['q/a q/a', [1]],
    ['q.fifo/- q.fifo/-', [1]],
    ['q.fifo/a q.fifo/b q.fifo/b q.fifo/c', [1, 3]],
  ])('with the events %s hands out %j beside the first', (events, concurrent) => {
    const groups = events.split(' ').map(groupsOf);
    expect(findConcurrent(groups, 0, [...groups.keys()].slice(1))).toEqual(concurrent);
  });

  it.each([null, 'text', { Records: 1 }, { Records: [null] }])('has not sent %j', (event) => {
    expect(fifoGroupsOf(event)).toEqual([]);
  });
});
