/** "Test a subscriber", as printed, on the reference's subscriber and on wrong ones. */
import assert from 'node:assert/strict';
import * as dynamodb from '@aws-sdk/client-dynamodb';
import { expect, onTestFinished, test } from 'vitest';
import * as local from '../../../lib/local/index.ts';
import { findBlock, readBlock } from '../blocks.ts';
import { applyEdit, type Edit } from '../load.ts';
import { TIMEOUT_MS } from './program.ts';
import { bundle } from './source.ts';

const SUBSCRIBER = readBlock({ path: 'docs/reference/events.md', has: 'function saveMember' });

type Body = (context: { after(cleanUp: () => void): void }) => Promise<void>;

async function runPrintedTest(edit?: Edit): Promise<void> {
  const file = await bundle(applyEdit(SUBSCRIBER, edit));
  const start = findBlock(
    { path: 'docs/features/events.md', has: 'stack.crashTest' },
    { find: "'dist/members.cjs'", replace: JSON.stringify(file) },
  );
  const bodies: Body[] = [];
  await start(
    {},
    {
      'node:assert/strict': assert,
      'node:test': { test: (_title: string, _options: object, body: Body) => bodies.push(body) },
      'holdfast/local': local,
      '@aws-sdk/client-dynamodb': dynamodb,
    },
  );
  expect(bodies).toHaveLength(1);
  await bodies[0]?.({ after: onTestFinished });
}

test("the reference's subscriber passes the guide's test", { timeout: TIMEOUT_MS }, () =>
  runPrintedTest(),
);

const SKIP_OUTDATED = 'if (last && Number(last.sequence) >= sequence) return;';

test.each([
  { ignores: 'the order', replace: '', when: 'without a fault, if events[1] comes first' },
  {
    ignores: 'duplicates',
    replace: `if (last && Number(last.sequence) > sequence) return;
      if (last?.sequence === sequence) isOnline = !last.isOnline;`,
    when: 'goes wrong if',
  },
  {
    ignores: 'that a join can be merged into a departure',
    replace: `${SKIP_OUTDATED}
      if (!last && !isOnline) return void tx.put('members', { ...key, sequence: 0, hasLeft: true });
      isOnline &&= !last?.hasLeft;`,
    when: 'without a fault, if events[0] comes first',
  },
])(
  "a subscriber that ignores $ignores fails the guide's test",
  { timeout: TIMEOUT_MS },
  async ({ replace, when }) => {
    const running = runPrintedTest({ find: SKIP_OUTDATED, replace });
    await expect(running).rejects.toThrow('Expected values to be strictly deep-equal');
    await expect(running).rejects.toThrow(when);
  },
);
