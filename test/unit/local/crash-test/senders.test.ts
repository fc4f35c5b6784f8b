import { describe, expect, it } from 'vitest';
import {
  fifoGroupsOf,
  findConcurrent,
  ignoresStatus,
  retryDelaysOf,
} from '../../../../lib/local/crash-test/senders.ts';

const ASYNCHRONOUS = [1, 2];
const AT_ONCE = [0, 1, 5, 30];
const USUAL = [1, 5, 30];

it.each([
  [{ Records: [{ EventSource: 'aws:sns' }] }, ASYNCHRONOUS, true],
  [{ Records: [{ eventSource: 'aws:s3' }] }, ASYNCHRONOUS, true],
  [{ Records: [{ eventSource: 'aws:ses' }] }, ASYNCHRONOUS, true],
  [{ 'detail-type': 'Order placed' }, ASYNCHRONOUS, true],
  [{ awslogs: { data: '' } }, ASYNCHRONOUS, true],
  [{ alarmArn: 'arn:aws:cloudwatch:eu-west-1:1:alarm:errors' }, ASYNCHRONOUS, true],
  [{ schedule: 'arn:aws:scheduler:eu-west-1:1:schedule/default/report' }, ASYNCHRONOUS, true],
  [{ Records: [{ eventSource: 'aws:dynamodb' }] }, AT_ONCE, true],
  [{ Records: [{ eventSource: 'aws:kinesis' }] }, AT_ONCE, true],
  [{ eventSource: 'aws:kafka', records: {} }, AT_ONCE, true],
  [{ eventSource: 'SelfManagedKafka', records: {} }, AT_ONCE, true],
  [{ Records: [{ eventSource: 'aws:sqs' }] }, AT_ONCE, true],
  [{ eventSource: 'aws:rmq' }, AT_ONCE, true],
  [{ eventSource: 'aws:mq' }, AT_ONCE, true],
  [{ schedule: 'weekly' }, USUAL, false],
  [null, USUAL, false],
])(
  'the sender of %j retries after %j minutes, and ignores a status: %s',
  (event, minutes, ignores) => {
    expect(retryDelaysOf(event).map((ms) => ms / 60_000)).toEqual(minutes);
    expect(ignoresStatus(event)).toBe(ignores);
  },
);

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
