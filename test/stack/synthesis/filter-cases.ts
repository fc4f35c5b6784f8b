import { beforeAll, describe, expect, test } from 'vitest';
import { decode } from '../../../functions/fanout/decode.ts';
import { STREAM_FILTERS } from '../../../functions/fanout/filters.ts';
import type { StreamRecord } from '../../../functions/fanout/stream-record.ts';
import type { HoldfastProps } from '../../../infra/index.ts';
import {
  type EventPattern,
  matchesPattern,
} from '../../../lib/local/stream-bridge/event-pattern.ts';
import {
  join,
  leave,
  recordOf,
  recordsOf,
  transition,
  viewedAs,
  type Written,
} from '../../unit/functions/fanout/records.ts';
import { mappingOf, type StackTemplate } from './stack-runner.ts';
import { synthesize } from './synthesize.ts';

/** Checks the deployed filters. */
export function describeFilters(template: () => StackTemplate): void {
  describe('the filters of the template', () => {
    const passes = (written: Written) => {
      const record = recordOf(written, 1);
      return (mappingOf(template()).filters ?? []).some((each) => matchesPattern(each, record));
    };
    const beat = { before: { beat: 1 }, after: { beat: 2 } };
    const bound = { before: { event: 'taken' }, after: { event: 'bound' } };
    const group = 'photos#group#resizers';

    test.each<readonly [string, Written]>([
      ['a member', { key: { pk: group, sk: 'member#a#1' }, ...beat }],
      ['a session', { key: { pk: 'photos#session#a', sk: 'session' }, ...beat }],
      ['a lock', { key: { pk: 'photos#lock#door', sk: 'hold#lock' }, ...bound }],
      ['a term', { key: { pk: 'photos#election#it', sk: 'hold#election' }, ...bound }],
      ['a chain', { key: { pk: '_sentinel#chains#1', sk: 'chain#member#x' }, ...beat }],
    ])('do not call the function for a heartbeat of %s', (_, written) => {
      expect(passes(written)).toBe(false);
    });

    test('call the function for a change of a head', () => {
      const document = { pk: 'photos#config#limits', sk: 'head' };
      expect(passes({ key: document, before: {}, after: {} })).toBe(true);
      expect(passes({ key: { pk: group, sk: 'group' }, after: { event: 'announced' } })).toBe(true);
      expect(passes({ key: { pk: group, sk: 'group' }, after: { sweeps: 2 } })).toBe(false);
    });
  });
}

/** Checks the filters on a stream whose view type the construct can't know. */
export function describeImportedStream(): void {
  describe('the filters for an imported table', { timeout: 120_000 }, () => {
    const tableArn = 'arn:aws:dynamodb:eu-west-1:123456789012:table/restored';
    const table = { tableArn, tableStreamArn: `${tableArn}/stream/1` };
    const filtersWith = async (props: HoldfastProps) =>
      mappingOf((await synthesize({ props, table })).template).filters ?? [];
    const passing = (filters: readonly EventPattern[], records: readonly StreamRecord[]) =>
      records.filter((record) => filters.some((each) => matchesPattern(each, record)));
    const release = transition('lock', 'door', 'released', { token: 4 });
    const term = transition('election', 'it', 'taken', { token: 1 }, { token: 2 });
    const changes = [join('a'), leave('a'), release, term];
    let all: readonly EventPattern[];
    beforeAll(async () => {
      all = await filtersWith({ fanOut: true });
    }, 120_000);

    test.each(['KEYS_ONLY', 'OLD_IMAGE'])('let the function report what %s loses', (type) => {
      const decoded = passing(all, viewedAs(type, ...changes)).map(decode);
      expect(decoded).toEqual(changes.map(() => ({ kind: 'skipped', why: 'incomplete' })));
      const session = { key: { pk: 'photos#session#a', sk: 'session' }, after: { beat: 1 } };
      expect(passing(all, viewedAs(type, session))).toEqual([]);
    });

    test('let nothing more through from a complete stream', () => {
      const beat = { key: join('a').key, before: { beat: 1 }, after: { beat: 2 } };
      const taken = transition('lock', 'door', 'taken', {}, { token: 4 });
      const records = recordsOf(...changes, beat, taken).map((record) => ({
        ...record,
        dynamodb: { ...record.dynamodb, StreamViewType: 'NEW_AND_OLD_IMAGES' },
      }));
      expect(passing(all, records)).toEqual(records.slice(0, changes.length));
    });

    test("are within Lambda's limit of five", () => {
      expect(all.length).toBeLessThanOrEqual(5);
    });

    test('report no loss of events that nobody has asked for', async () => {
      const ofLocks = await filtersWith({
        fanOut: { eventTypes: ['lock.released'] },
        sentinel: false,
      });
      const records = viewedAs('KEYS_ONLY', ...changes);
      expect(passing(ofLocks, records)).toEqual([records[changes.indexOf(release)]]);
      const ofHeads = await filtersWith({
        fanOut: { eventTypes: ['config.changed'] },
        sentinel: false,
      });
      expect(ofHeads).toEqual([STREAM_FILTERS.heads]);
    });
  });
}
