import { expect, test } from 'vitest';
import type { FirstLock } from '../../../tools/verify-aws/app/holder.ts';
import { judgeColdLock, judgeSender } from '../../../tools/verify-aws/cold-start.ts';

/** What only a real function can answer. */
const IN_LAMBDA: FirstLock = {
  isCold: true,
  initMs: 150,
  lockMs: 400,
  memoryMb: '128',
  hasLoadedSdk: false,
  variables: ['AWS_REGION'],
};

test('a cold lock passes only in a new function with 128 MB', () => {
  expect(judgeColdLock(IN_LAMBDA).kind).toBe('holds');
  expect(judgeColdLock({ ...IN_LAMBDA, isCold: false }).kind).toBe('skipped');
  expect(judgeColdLock({ ...IN_LAMBDA, memoryMb: undefined }).kind).toBe('skipped');
});

test('a cold lock fails if it takes most of the time limit of its function', () => {
  expect(judgeColdLock({ ...IN_LAMBDA, lockMs: 9_000 }).kind).toBe('broken');
});

test('a function in Lambda that loads the SDK fails, with the names of its variables', () => {
  expect(judgeSender(IN_LAMBDA).kind).toBe('holds');
  expect(judgeSender({ ...IN_LAMBDA, hasLoadedSdk: true })).toEqual({
    kind: 'broken',
    detail: expect.stringContaining('AWS_REGION'),
  });
});
