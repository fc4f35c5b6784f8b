import { describe, expect, it } from 'vitest';
import { Gaps } from '../../../../lib/local/crash-test/gaps.ts';
import type { Plan } from '../../../../lib/local/crash-test/plans.ts';
import { summarize } from '../../../../lib/local/crash-test/summary.ts';

const catalog = { holdfastTable: 'coordination', keyNames: new Map([['data', ['id']]]) };
const PLAIN: Plan = { first: 0 };
const FAULTY = { first: 0, fault: {} } as Plan;

function requestOf(word: string) {
  const operation = word === 'read' ? 'GetItem' : 'PutItem';
  const input = { TableName: word === 'lock' ? 'coordination' : 'data', Item: { id: { S: word } } };
  return [word, summarize(catalog, { operation, input })] as const;
}

/** Each run has the attempts of one event. An attempt has its requests, and a `!` if it fails. */
function describeRuns(runs: readonly string[], plan: Plan = PLAIN): string[] {
  const gaps = new Gaps();
  for (const run of runs) {
    const attempts = run.split(', ');
    gaps.add({
      plan,
      deliveries: [{ successes: attempts.map((attempt) => !attempt.endsWith('!')) }],
      attempts: [attempts.map((attempt) => new Map(attempt.match(/\w+/g)?.map(requestOf)))],
      rivalsInTime: new Map(),
    });
  }
  return gaps.describe();
}

describe('the work of a retry', () => {
  it.each([
    [['read!, read credit'], 'PutItem data id=credit'],
    [['read!, credit!, read'], 'PutItem data id=credit'],
    [['read', 'read!, read credit'], 'PutItem data id=credit'],
    [['read!, read lock'], 'Holdfast writes'],
  ])('is a gap in the runs %j', (runs, write) => {
    expect(describeRuns(runs)).toEqual([expect.stringContaining(`no faults: ${write}`)]);
  });

  it.each([
    ['a first attempt does it too', ['read!, read credit', 'read credit']],
    ['it only repeats a write', ['order1!, order2']],
    ['it only reads', ['order!, read']],
    ['its event is refused', ['read!, read credit!']],
    ["it is Holdfast's, and a first attempt can succeed", ['read!, lock', 'read']],
  ])('is no gap if %s', (_, runs) => {
    expect(describeRuns(runs)).toEqual([]);
  });

  it('is no gap after a fault', () => {
    expect(describeRuns(['read!, read credit'], FAULTY)).toEqual([]);
  });
});

it.each([
  [[false, false], [expect.stringContaining('events[1] never overlapped')]],
  [[false, true, false], []],
])('a rival whose starts were in time as %j has the gaps %j', (starts, expected) => {
  const gaps = new Gaps();
  for (const isInTime of starts) {
    const rivalsInTime = new Map([[1, isInTime]]);
    gaps.add({ plan: FAULTY, deliveries: [], attempts: [], rivalsInTime });
  }
  expect(gaps.describe()).toEqual(expected);
});
