/** No change may add a request or a unit to a common call unnoticed. */
import { expect, test } from 'vitest';
import type { Case } from '../../../bench/fleet-size/calls/metered-world.ts';
import { COMMON_TABLE } from '../../../bench/fleet-size/calls/section.ts';
import { expectPublishedTable } from './remeasure.ts';

test('each common call takes the requests and units that docs/operating/costs.md shows', () =>
  expectPublishedTable(COMMON_TABLE));

test.each(['requests', 'writeUnits', 'readUnits'] as const)(
  'one more of %s is found',
  async (count) => {
    const [label, run] = Object.entries(COMMON_TABLE.cases)[0] as [string, Case];
    const costlier: Case = async (world) => {
      const cost = await run(world);
      return { ...cost, [count]: cost[count] + 1 };
    };
    const table = { ...COMMON_TABLE, cases: { ...COMMON_TABLE.cases, [label]: costlier } };
    await expect(expectPublishedTable(table)).rejects.toThrow('docs/operating/costs.md differs');
  },
);
