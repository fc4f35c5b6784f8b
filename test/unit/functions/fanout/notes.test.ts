import { expect, test } from 'vitest';
import { fanOut } from '../../../../functions/fanout/fan-out.ts';
import { notesOf } from '../../../../functions/fanout/notes.ts';
import type { StreamRecord } from '../../../../functions/fanout/stream-record.ts';
import { VirtualClock } from '../../../../lib/testing/index.ts';
import { change, die, recordsOf } from './records.ts';

const MADE_MS = 1_700_000_000_000;
const deaths = (count: number) =>
  recordsOf(...Array.from({ length: count }, (_, n) => die(`${n}`)));

/** Returns the problem and the members of each note, after the bus has refused every event. */
async function notesAfter(records: readonly StreamRecord[], lateMinutes: number) {
  const clock = new VirtualClock();
  const nowMs = MADE_MS + lateMinutes * 60_000;
  const options = { eventBus: 'bus', memberMetadata: false, nowMs, clock };
  const putEvents = () => Promise.reject(new Error('away'));
  const report = await clock.run(fanOut(records, { putEvents }, options));
  return notesOf(report, MADE_MS).map(({ problem, events }) => ({
    problem,
    members: events?.map(({ Detail }) => JSON.parse(Detail).member).join(' '),
  }));
}

test('an event that Lambda delivers again gets no note', async () => {
  expect(await notesAfter(deaths(1), 4)).toEqual([]);
});

test('dropped events are kept in notes of ten', async () => {
  const problem = 'Events were dropped after their retries';
  expect(await notesAfter(deaths(12), 6)).toEqual([
    { problem, members: '0 1 2 3 4 5 6 7 8 9' },
    { problem, members: '10 11' },
  ]);
});

test('changes that are lost for good get a note without events, beside the dropped ones', async () => {
  const [{ dynamodb: { OldImage: _, ...rest } = {}, ...record } = {}] = recordsOf(
    change('a', { version: 2 }),
  );
  const incomplete = { ...record, dynamodb: { ...rest, SequenceNumber: '200' } };
  expect(await notesAfter([...deaths(1), incomplete], 6)).toMatchObject([
    { problem: expect.stringContaining('lacks images'), members: undefined },
    { members: '0' },
  ]);
  expect(await notesAfter(deaths(1), 23.5 * 60)).toMatchObject([
    { problem: expect.stringContaining('almost a day behind'), members: undefined },
    { members: '0' },
  ]);
});
