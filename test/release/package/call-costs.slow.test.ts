import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CALL_TABLES } from '../../../bench/fleet-size/calls/section.ts';
import { serverlessBill } from '../../../bench/fleet-size/calls/serverless.ts';
import { filesOf } from '../../../bench/fleet-size/fleet/pages.ts';
import { readResults, STEADY } from '../../../bench/fleet-size/fleet/results.ts';
import { expectPublishedCost, expectPublishedTable } from './remeasure.ts';

test('the manual shows the costs and limits that were measured', () => {
  for (const [path, text] of filesOf(readResults())) {
    expect(readFileSync(path, 'utf8'), path).toBe(text);
  }
});

test('no measured size of the example fleet costs more than a larger one', () => {
  const bills = Object.values(readResults().month ?? {}).map(({ dollars = 0 }) => dollars);
  expect(bills.length).toBeGreaterThan(3);
  expect(bills).toEqual(bills.toSorted((one, other) => one - other));
});

test('a serverless API costs what the manual says', async () => {
  const advice = 'if intended, run PUBLISH=1 npm run bench -- fleet-size calls';
  for (const [key, dollars] of Object.entries(await serverlessBill())) {
    expect(readResults().serverless?.[1]?.[key], advice).toBe(Number(dollars.toFixed(2)));
  }
});

// Acquiring 1,024 partitions takes too long here. The slow test covers them.
const QUICK = STEADY.filter(({ name }) => name !== 'partitions');

test.each(QUICK)('10 processes cost what the manual says: $name', (scenario) =>
  expectPublishedCost(scenario, 10),
);

test.each(CALL_TABLES)('each call costs what its table says: $block', expectPublishedTable);
