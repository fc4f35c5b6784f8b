import { describe, expect, test } from 'vitest';
import { DETAIL_TYPES } from '../../../functions/events.ts';
import {
  type BusEvent,
  type LockReleasedDetail,
  onChanges,
  type PatternOptions,
  type Reactions,
  type Sequenced,
} from '../../../functions/index.ts';
import { matchesRule, ruleFor } from '../../integration/functions/rule-matcher.ts';

const resource = { v: 1, namespace: 'photos', name: 'it' };

function event(type: string, detail: unknown = resource, source = 'holdfast'): BusEvent {
  return { source, 'detail-type': type, detail };
}

describe('a function for changes', () => {
  test('reacts to the changes that it is for', async () => {
    const heard: unknown[] = [];
    const handler = onChanges({ 'config.changed': ({ name }) => heard.push(name) });
    await handler(event('config.changed'));
    await handler(event('lock.released'));
    expect(heard).toEqual(['it']);
  });

  test.each([
    [event('config.changed', resource, 'aws.ec2')],
    [event('config.changed', { ...resource, v: 2 })],
    [event('toString')],
  ])('ignores other events: %j', async (strange) => {
    let calls = 0;
    const handler = onChanges({
      'config.changed': async () => {
        calls += 1;
      },
    });
    await handler(strange);
    expect(calls).toBe(0);
  });

  test('gets numbers for an event that has none, which still equals the one that was sent', async () => {
    const detail: LockReleasedDetail = { v: 1, namespace: 'photos', name: 'it', token: 7 };
    const heard: Sequenced<LockReleasedDetail>[] = [];
    const reactions: Reactions = { 'lock.released': async () => undefined };
    await onChanges(reactions)(event('lock.released', detail));
    const timed = { ...event('lock.released', detail), time: '1970-01-01T00:00:05Z' };
    await onChanges({ 'lock.released': (given) => heard.push(given) })(timed);
    expect(heard).toEqual([detail]);
    expect(heard.map(({ sequence, changedAt }) => [sequence, changedAt])).toEqual([[7, 5_000]]);
  });

  test.each(DETAIL_TYPES)(
    "gets a whole sequence for a test's %s without any number",
    async (type) => {
      const heard: number[] = [];
      const react = ({ sequence }: { sequence: number }) => heard.push(sequence);
      await onChanges({ [type]: react })(event(type));
      expect(heard.map(Number.isSafeInteger)).toEqual([true]);
    },
  );

  test('fails if its reaction does, so that the event is retried', async () => {
    const handler = onChanges({ 'lock.released': () => Promise.reject(new Error('busy')) });
    await expect(handler(event('lock.released'))).rejects.toThrow('busy');
  });
});

describe('the pattern of a rule', () => {
  const matches = (options: PatternOptions | undefined, given: BusEvent) =>
    matchesRule(ruleFor(options), given);

  test.each([
    [{}, true],
    [{ types: ['config.changed'] as const, namespaces: ['photos'], names: ['it'] }, true],
    [{ types: ['lock.released'] as const }, false],
    [{ namespaces: ['videos'] }, false],
    [{ names: ['that'] }, false],
  ])('%j matches a change of the document: %s', (options, expected) => {
    expect(matches(options, event('config.changed'))).toBe(expected);
  });

  test.each([
    [{ origins: ['Shop/Coordination'] }, 'Shop/Coordination', true],
    [{ origins: ['Shop/Coordination'] }, 'Staging/Coordination', false],
    [{ origins: ['Shop/Coordination'] }, undefined, false],
    [{ origins: 'all', namespaces: 'all' } as const, 'Staging/Coordination', true],
  ])('%j matches an event from %s: %s', (options, origin, expected) => {
    const detail = { ...resource, ...(origin && { origin }) };
    expect(matches(options, event('config.changed', detail))).toBe(expected);
  });

  test('matches no other source', () => {
    expect(matches({}, event('config.changed', resource, 'aws.ec2'))).toBe(false);
  });
});
