import { expect, test } from 'vitest';
import { ChangeFeed } from '../../../../lib/local/stream-bridge/change-feed.ts';
import type { StreamImage } from '../../../../lib/local/stream-bridge/stream-source.ts';
import { VirtualClock } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';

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

guarantee(
  'a feed of large items keeps only its newest 64 MB',
  { without: 'local-feed-of-any-size' },
  async (library) => {
    const feed = new library.ChangeFeed('table', new VirtualClock());
    const text = { S: 'x'.repeat(400_000) };
    for (let n = 1; n <= 200; n += 1) {
      feed.append({ keys: { pk: { N: `${n}` } }, before: undefined, after: { text } });
    }
    const read = await feed.read(await feed.open('shard-0', { kind: 'trim-horizon' }), 1_000);
    const records = read.kind === 'records' ? read.records : [];
    expect(records.at(-1)?.dynamodb.Keys).toEqual({ pk: { N: '200' } });
    return records.length === Math.floor((64 * 2 ** 20) / 400_000);
  },
);
