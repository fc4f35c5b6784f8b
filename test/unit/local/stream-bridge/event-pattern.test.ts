import { describe, expect, test } from 'vitest';
import {
  type EventPattern,
  matchesPattern,
} from '../../../../lib/local/stream-bridge/event-pattern.ts';
import { matchesRule } from '../../../integration/functions/rule-matcher.ts';

const EVENT = {
  eventName: 'MODIFY',
  tags: ['red', 'Blue'],
  dynamodb: { Keys: { sk: { S: 'member#a' } }, NewImage: { n: { N: '7' }, no: { NULL: true } } },
};

describe('an event pattern', () => {
  test.each<readonly [EventPattern]>([
    [{}],
    [{ eventName: ['INSERT', 'MODIFY'] }],
    [{ eventName: ['MODIFY'], tags: ['red'] }],
    [{ tags: [{ suffix: 'ue' }] }],
    [{ tags: [{ 'equals-ignore-case': 'BLUE' }] }],
    [{ tags: [{ prefix: { 'equals-ignore-case': 'bL' } }] }],
    [{ dynamodb: { Keys: { sk: { S: [{ prefix: 'member#' }] } } } }],
    [{ dynamodb: { Keys: { sk: { S: [{ wildcard: 'm*#*' }] } } } }],
    [{ dynamodb: { NewImage: { n: { N: ['7'] } } } }],
    [{ dynamodb: { NewImage: { n: { N: [{ exists: true }] } } } }],
    [{ dynamodb: { NewImage: { absent: [{ exists: false }] } } }],
    [{ dynamodb: { OldImage: { n: { N: [{ exists: false }] } } } }],
    [{ eventName: [{ 'anything-but': ['REMOVE'] }] }],
    [{ eventName: [{ 'anything-but': { prefix: 'REM' } }] }],
    [{ $or: [{ eventName: ['REMOVE'] }, { tags: ['red'] }] }],
  ])('%j matches', (pattern) => {
    expect(matchesPattern(pattern, EVENT)).toBe(true);
    // An independent matcher agrees. It only supports nested fields within `detail`.
    expect(matchesRule({ detail: pattern }, { detail: EVENT })).toBe(true);
  });

  test.each<readonly [EventPattern]>([
    [{ eventName: ['REMOVE'] }],
    [{ eventName: ['MODIFY'], tags: ['green'] }],
    [{ eventName: [] }],
    [{ dynamodb: { Keys: { sk: { S: ['member'] } } } }],
    // The pattern has to be on the typed value, not on the attribute.
    [{ dynamodb: { Keys: { sk: [{ prefix: 'member#' }] } } }],
    // Stream records have numbers as text.
    [{ dynamodb: { NewImage: { n: { N: [7] } } } }],
    [{ dynamodb: { NewImage: { absent: { S: [{ exists: true }] } } } }],
    [{ eventName: [{ 'anything-but': ['MODIFY'] }] }],
    [{ eventName: [{ prefix: 'mod' }] }],
    [{ $or: [{ eventName: ['REMOVE'] }, { tags: ['green'] }] }],
  ])('%j does not match', (pattern) => {
    expect(matchesPattern(pattern, EVENT)).toBe(false);
    expect(matchesRule({ detail: pattern }, { detail: EVENT })).toBe(false);
  });

  // As documented by AWS. The independent matcher differs here.
  test.each<readonly [EventPattern]>([
    // `exists` is only true for leaves.
    [{ dynamodb: { NewImage: { n: [{ exists: true }] } } }],
    // `anything-but` needs a value.
    [{ dynamodb: { NewImage: { absent: { S: [{ 'anything-but': 'x' }] } } } }],
  ])('%j does not match, as AWS documents', (pattern) => {
    expect(matchesPattern(pattern, EVENT)).toBe(false);
  });

  test('with an unknown operator is an error', () => {
    const pattern = { eventName: [{ cidr: '10.0.0.0/8' }] };
    expect(() => matchesPattern(pattern, EVENT)).toThrow("'cidr' is not supported");
  });
});
