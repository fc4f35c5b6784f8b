import { expect, it } from 'vitest';
import * as library from '../../mutation/surface.ts';
import { VARIANTS } from './program.ts';
import { search } from './search.ts';

const CALLS = [
  ...['using', 'acquire', 'tryAcquire', 'release', 'lead', 'end', 'close'],
  ...['tryUpgrade', 'downgrade', 'exportHold', 'adopt', 'releaseExport'],
  ...['once', 'schedule', 'stop', 'transact'],
  ...['join', 'update', 'leave', 'keep'],
];
const COMBINATORS = ['all', 'race', 'allSettled', 'batch', 'detach', 'enqueue', 'catch'];
const HABITS = ['emit', 'timebox', 'poll'];
const PLATFORMS = [
  'service',
  'handler',
  'beginInvocation',
  ...VARIANTS.map((each) => `${each} function`),
];
const FAULTS = [
  'outage',
  'lost-responses',
  'late-copies',
  'pause',
  'kill',
  'clock-jump',
  'timeout',
  'flaky network',
];
const EVENTS = [
  'throw',
  'return',
  'reentrant call',
  'upgraded',
  'scheduled run',
  'takeover',
  'nested call outlives a throw',
  'nested call outlives a return',
  'memory measured',
  'join fails',
  "leave says 'unknown'",
  'member is listed',
  'member is unlisted',
];

it('generated programs reach every call, combinator, platform and fault', async () => {
  const { finding, reached } = await search(library, { seed: 2, count: 430 });
  expect(finding?.text).toBeUndefined();
  const calls = CALLS.map((call) => `${call} returns`);
  const expected = [...calls, ...COMBINATORS, ...HABITS, ...PLATFORMS, ...FAULTS, ...EVENTS];
  expect(expected.filter((each) => reached[each] === undefined)).toEqual([]);
});
