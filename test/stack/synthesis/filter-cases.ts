import { describe, expect, test } from 'vitest';
import { matchesPattern } from '../../../lib/local/stream-bridge/event-pattern.ts';
import { recordOf, type Written } from '../../unit/functions/fanout/records.ts';
import { mappingOf, type StackTemplate } from './stack-runner.ts';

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
