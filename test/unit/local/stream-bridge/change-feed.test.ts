import { expect, test } from 'vitest';
import { ChangeFeed } from '../../../../lib/local/stream-bridge/change-feed.ts';
import type { StreamImage } from '../../../../lib/local/stream-bridge/stream-source.ts';
import { VirtualClock } from '../../../../lib/testing/index.ts';

type Value = StreamImage[string];

const [a, b] = [{ S: 'a' }, { S: 'b' }];

function eventsOf(before: Value, after: Value): string[] {
  const feed = new ChangeFeed('table', new VirtualClock());
  const events: string[] = [];
  feed.listen(({ eventName }) => events.push(eventName));
  feed.append({ keys: { pk: a }, before: { value: before }, after: { value: after } });
  return events;
}

test.each<[Value, Value]>([
  [{ SS: ['a', 'b'] }, { SS: ['b', 'a'] }],
  [{ NS: ['1', '2'] }, { NS: ['2', '1'] }],
  [{ BS: ['/g==', '/w=='] }, { BS: ['/w==', '/g=='] }],
  [{ L: [{ M: { tags: { SS: ['a', 'b'] } } }] }, { L: [{ M: { tags: { SS: ['b', 'a'] } } }] }],
  [{ M: { a, b } }, { M: { b, a } }],
])('%j in another order makes no record', (before, after) => {
  expect(eventsOf(before, after)).toEqual([]);
});

test.each<[Value, Value]>([
  [{ L: [a, b] }, { L: [b, a] }],
  [{ M: { SS: { L: [a, b] } } }, { M: { SS: { L: [b, a] } } }],
  [{ SS: ['1'] }, { NS: ['1'] }],
  [{ SS: ['a,b'] }, { SS: ['a', 'b'] }],
  [{ B: '/g==' }, { B: '/w==' }],
  [{ N: '12345678901234567890' }, { N: '12345678901234567891' }],
])('a change from %j to %j makes a record', (before, after) => {
  expect(eventsOf(before, after)).toEqual(['MODIFY']);
});
