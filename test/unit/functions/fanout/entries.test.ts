import { describe, expect, test } from 'vitest';
import { entryOf, errorsOfEntries, requestsOf } from '../../../../functions/fanout/entries.ts';
import { fanOutSettings } from '../../../../functions/settings.ts';
import { guarantee } from '../../../mutation/control.ts';

const member = {
  v: 1 as const,
  ...{ namespace: 'photos', name: 'g', member: 'a', sequence: 2, changedAt: 0 },
  ...{ incarnation: 'i', generation: 1, version: 1 },
} as const;

describe('an event', () => {
  test("leaves out a member's metadata if it is too large for a request", () => {
    const detail = { ...member, metadata: { meta: 'é'.repeat(130 * 1024) } };
    const entry = entryOf({ type: 'group.member-joined', detail }, 'bus');
    expect(JSON.parse(entry.Detail)).toEqual(member);
    const small = { ...member, metadata: { meta: 'é'.repeat(100 * 1024) } };
    expect(entryOf({ type: 'group.member-joined', detail: small }, 'bus').Detail).toContain('é');
  });

  test('has its label cut if that is too large for a request', () => {
    const leader = 'é'.repeat(200 * 1024);
    const term = {
      v: 1,
      namespace: 'photos',
      name: 'it',
      term: 9,
      change: 'elected',
      sequence: 9,
      changedAt: 0,
    } as const;
    const entry = entryOf({ type: 'leader.changed', detail: { ...term, leader } }, 'bus');
    expect(JSON.parse(entry.Detail)).toEqual({ ...term, leader: 'é'.repeat(2_048) });
  });

  test('goes into another request if the current one would become too large', () => {
    const detail = { ...member, metadata: { meta: 'x'.repeat(120 * 1024) } };
    const entry = entryOf({ type: 'group.member-joined', detail }, 'bus');
    const requests = requestsOf([1, 2, 3, 4, 5], () => entry);
    expect(requests).toEqual([[1, 2], [3, 4], [5]]);
  });
});

guarantee(
  'fan-out: an event without an id in the response counts as failed',
  { without: 'failed-entries-unseen' },
  ({ errorsOfEntries: errorsOf }) => {
    const errors = errorsOf(3, [{ EventId: 'e' }, { ErrorCode: 'ThrottlingException' }]);
    return JSON.stringify(errors) === JSON.stringify([null, 'ThrottlingException', 'NoAnswer']);
  },
);

test('each event gets the error of its own entry', () => {
  expect(errorsOfEntries(2, [{ ErrorCode: 'InternalFailure' }, { EventId: 'e' }])).toEqual([
    'InternalFailure',
    undefined,
  ]);
});

describe('the settings', () => {
  const bus = { HOLDFAST_TABLE: 'table', HOLDFAST_EVENT_BUS: 'bus' };

  test('name a missing variable', () => {
    expect(() => fanOutSettings({})).toThrow('HOLDFAST_TABLE is not set');
  });

  test('have no push without an endpoint', () => {
    const off = { table: 'table', eventBus: 'bus', memberMetadata: false, push: undefined };
    expect(fanOutSettings({ ...bus, HOLDFAST_PUSH_ENDPOINT: '' })).toEqual(off);
    expect(
      fanOutSettings({ ...bus, HOLDFAST_PUSH_ENDPOINT: 'host', HOLDFAST_MEMBER_METADATA: 'true' }),
    ).toEqual({ ...off, memberMetadata: true, push: { endpoint: 'host', topicRoot: 'holdfast' } });
  });
});
