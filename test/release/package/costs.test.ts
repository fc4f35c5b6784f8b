import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CALL_TABLES } from '../../../bench/scale/calls/section.ts';
import { filesOf } from '../../../bench/scale/fleet/pages.ts';
import { readResults, STEADY } from '../../../bench/scale/fleet/results.ts';
import { expectPublishedCost, expectPublishedTable } from './remeasure.ts';

test('the manual shows the costs and limits that were measured', () => {
  for (const [path, text] of filesOf(readResults())) {
    expect(readFileSync(path, 'utf8'), path).toBe(text);
  }
});

// Acquiring 1,024 partitions takes too long here. The slow test covers them.
const QUICK = STEADY.filter(({ name }) => name !== 'partitions');

test.each(QUICK)('10 processes cost what the manual says: $name', (scenario) =>
  expectPublishedCost(scenario, 10),
);

test.each(CALL_TABLES)('each call costs what the manual says: $block', expectPublishedTable);
