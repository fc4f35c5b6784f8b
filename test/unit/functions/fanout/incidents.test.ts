import { describe, expect, test } from 'vitest';
import * as present from '../../../../functions/fanout/fan-out.ts';
import type { PutEvents } from '../../../../functions/fanout/send.ts';
import type { StreamRecord } from '../../../../functions/fanout/stream-record.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { VirtualClock } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { change, join, leave, publish, recordsOf, transition, viewedAs } from './records.ts';

const BACKLOG = recordsOf(...Array.from({ length: 100 }, (_, n) => publish(`c${n}`, 1)));
const TEN_MINUTES_LATER_MS = 1_700_000_600_000;

interface Bus {
  readonly errorOf?: (name: string, elapsedMs: number) => string | undefined;
  readonly responseMs?: number;
}

/** Delivers a batch ten minutes late, which must never hold up its shard. */
async function deliver(records: readonly StreamRecord[], bus: Bus = {}, library = present) {
  const clock = new VirtualClock();
  const beganMs = clock.monotonicMs();
  const offered: string[] = [];
  const putEvents: PutEvents = async (entries) => {
    const names = entries.map(({ Detail }): string => JSON.parse(Detail).name);
    offered.push(...names);
    await sleep(clock, bus.responseMs ?? 10);
    return names.map((name) => bus.errorOf?.(name, clock.monotonicMs() - beganMs));
  };
  const options = { eventBus: 'bus', memberMetadata: false, nowMs: TEN_MINUTES_LATER_MS, clock };
  const report = await clock.run(library.fanOut(records, { putEvents }, options));
  expect(report.response.batchItemFailures).toEqual([]);
  return { ...report, offered, tookMs: clock.monotonicMs() - beganMs };
}

guarantee(
  'fan-out: a backlog is announced although the bus throttles for three seconds',
  { without: { 'backlog-dropped-unsent': 'announcesAll' } },
  async (library) => {
    const errorOf = (_: string, ms: number) => (ms < 3_000 ? 'ThrottlingException' : undefined);
    const { published, givenUp, failed } = await deliver(BACKLOG, { errorOf }, library);
    return { announcesAll: published === 100, givesUpNone: givenUp === 0, failsNone: failed === 0 };
  },
);

describe('a backlog', () => {
  test('loses only the entry that always fails, and repeats no other', async () => {
    const errorOf = (name: string) => (name === 'c3' ? 'InternalFailure' : undefined);
    const report = await deliver(BACKLOG, { errorOf });
    expect(report).toMatchObject({ published: 99, givenUp: 1, failure: 'InternalFailure' });
    expect(report.offered.filter((name) => name !== 'c3')).toHaveLength(99);
  });

  test.each([3_000, 5_900, 10_000])(
    'is offered in full within an invocation if each request fails after %i ms',
    async (responseMs) => {
      const report = await deliver(BACKLOG, { errorOf: () => 'TimeoutError', responseMs });
      expect([new Set(report.offered).size, report.givenUp]).toEqual([100, 100]);
      expect(report.tookMs).toBeLessThan(25_000);
    },
  );

  test('is offered only once without the permission', async () => {
    const { offered } = await deliver(BACKLOG, { errorOf: () => 'AccessDeniedException' });
    expect([offered.length, new Set(offered).size]).toEqual([100, 100]);
  });
});

guarantee(
  'fan-out: a change without its old image is not announced as a join',
  { without: 'old-image-guessed' },
  async (library) => {
    const records = viewedAs('NEW_IMAGE', change('a', { version: 2 }));
    return (await deliver(records, {}, library)).published === 0;
  },
);

test.each([
  ['NEW_IMAGE', ['limits', 'resizers'], 3],
  ['OLD_IMAGE', [], 5],
  ['KEYS_ONLY', [], 5],
])('a stream of the type %s announces %j, and reports %i failures', async (type, offered, lost) => {
  const records = viewedAs(
    type,
    publish('limits', 2),
    join('a'),
    leave('b'),
    transition('lock', 'door', 'released', { token: 4 }),
    transition('election', 'it', 'proclaimed', { token: 9 }, { token: 9, value: 'new' }),
  );
  const failure = expect.stringContaining('NEW_AND_OLD_IMAGES');
  expect(await deliver(records)).toMatchObject({ offered, failed: lost, givenUp: lost, failure });
});
