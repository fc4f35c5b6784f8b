import { expect, it } from 'vitest';
import { MissedOverlaps } from '../../../../lib/local/crash-test/missed-overlaps.ts';

it.each([
  [[false, false], expect.stringContaining('events[1] never overlapped')],
  [[false, true, false], undefined],
])('a rival whose starts were in time as %j is described as %j', (starts, expected) => {
  const missed = new MissedOverlaps();
  for (const isInTime of starts) missed.add(new Map([['events[1]', isInTime]]));
  expect(missed.describe()).toEqual(expected);
});
