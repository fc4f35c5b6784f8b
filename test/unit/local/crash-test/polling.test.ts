import { expect, it } from 'vitest';
import type { InterceptedRequest } from '../../../../lib/local/crash-test/environment/endpoint.ts';
import { detectPolling, detectWaitForHold } from '../../../../lib/local/crash-test/polling.ts';
import { summarize } from '../../../../lib/local/crash-test/summary.ts';

it.each([
  ['Get Get', false],
  ['Get Get Get', true],
  ['Get Put Get Put Get Put', false],
  ['Delete Delete Delete', true],
])('a rival that sends %s, and whose deletes are refused, polls: %s', async (steps, expected) => {
  let polls = false;
  const respond = detectPolling(
    async ({ operation }) => (operation === 'DeleteItem' ? Promise.reject(new Error('no')) : {}),
    (request) => summarize({ holdfastTable: 'coordination', keyNames: new Map() }, request),
    () => {
      polls = true;
    },
  );
  for (const step of steps.split(' ')) {
    await respond({ operation: `${step}Item`, input: {} } as InterceptedRequest).catch(() => {});
  }
  expect(polls).toBe(expected);
});

it.each([
  ['refused poll poll poll', 500, true],
  ['refused poll poll poll', 100, false],
  ['poll poll poll poll', 500, false],
  ['refused poll refused poll refused poll', 500, false],
  ['refused poll poll yours poll', 500, false],
  ['refused yours yours yours', 500, false],
])('a retry that sends %s, one in %d ms, waits for a hold: %s', async (steps, gapMs, expected) => {
  let isWaiting = false;
  let nowMs = 0;
  const respond = detectWaitForHold(
    async ({ operation }) => (operation === 'UpdateItem' ? Promise.reject(new Error('no')) : {}),
    (request) => summarize({ holdfastTable: 'coordination', keyNames: new Map() }, request),
    () => {
      isWaiting = true;
    },
    { monotonicMs: () => nowMs },
  );
  for (const step of steps.split(' ')) {
    const operation = step === 'refused' ? 'UpdateItem' : 'GetItem';
    const input: object = { TableName: step === 'yours' ? 'data' : 'coordination' };
    await respond({ operation, input } as InterceptedRequest).catch(() => {});
    nowMs += gapMs;
  }
  expect(isWaiting).toBe(expected);
});
