import { expect, it } from 'vitest';
import type { Request } from '../../../../lib/local/crash-test/environment/endpoint.ts';
import { detectPolling } from '../../../../lib/local/crash-test/polling.ts';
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
    await respond({ operation: `${step}Item`, input: {} } as Request).catch(() => {});
  }
  expect(polls).toBe(expected);
});
