/** The cost of each call. `PUBLISH=1` writes the results into their pages. */
import { writeFileSync } from 'node:fs';
import { fill, markdownOf } from '../../common/markdown.ts';
import type { Figure, Section } from '../../common/report.ts';
import { FLEET_PAGE } from '../fleet/pages.ts';
import { publish } from '../fleet/publish.ts';
import { MODEL } from '../world.ts';
import { background } from './background.ts';
import { barriers } from './barriers.ts';
import { common } from './common.ts';
import { configuration } from './configuration.ts';
import { groups } from './groups.ts';
import { holds } from './holds.ts';
import { jobs } from './jobs.ts';
import { type Cases, type Cost, MeteredWorld } from './metered-world.ts';
import { naming } from './naming.ts';
import { rateLimits } from './rate-limits.ts';
import { serverlessBill } from './serverless.ts';
import { transacting } from './transactions.ts';

export interface CostTable {
  readonly page: string;
  /** Name of its marker in the page. */
  readonly block: string;
  /** Heading of the first column. */
  readonly heading: string;
  readonly cases: Cases;
}

type Row = Cost & { readonly label: string };

export const CALL_TABLES: readonly CostTable[] = Object.entries({
  holds,
  barriers,
  jobs,
  'rate-limits': rateLimits,
  configuration,
  groups,
  naming,
  transactions: transacting,
}).map(([block, cases]) => ({ page: 'bench/results/calls.md', block, heading: 'call', cases }));

export const COMMON_TABLE: CostTable = {
  page: 'docs/operating/costs.md',
  block: 'common',
  heading: 'call',
  cases: common,
};

export const HOUR_TABLE: CostTable = {
  page: FLEET_PAGE,
  block: 'hour',
  heading: 'for an hour',
  cases: background,
};

export const calls: Section = {
  name: 'calls',
  async run(scale) {
    const figures: Figure[] = [];
    const tables = scale === 'quick' ? CALL_TABLES : [...CALL_TABLES, COMMON_TABLE, HOUR_TABLE];
    for (const table of tables) {
      const rows = await measure(table);
      if (scale === 'full' && process.env.PUBLISH === '1') writeFileSync(...pageWith(table, rows));
      for (const { label, requests, writeUnits, readUnits } of rows) {
        const name = `${table.block}: ${label}`;
        figures.push(
          { name, value: requests, unit: 'requests' },
          { name, value: writeUnits, unit: 'write units' },
          { name, value: readUnits, unit: 'read units' },
        );
      }
    }
    const bill = await serverlessBill();
    publish(scale, 'serverless', 1, [bill]);
    for (const [name, value] of Object.entries(bill)) {
      figures.push({ name: `a month of a serverless API: ${name}`, value, unit: '$' });
    }
    return { title: 'Requests and units of each call', method: `${MODEL}; one seed`, figures };
  },
};

export async function measure({ cases }: CostTable): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [label, run] of Object.entries(cases)) {
    const world = new MeteredWorld(1);
    const cost = await world.clock.run(run(world)).catch((cause: unknown) => {
      throw new Error(`could not measure ${label}`, { cause });
    });
    rows.push({ label, ...cost });
  }
  return rows;
}

/** Returns the path of the page, and its text with these rows in the table. */
export function pageWith(
  { page, block, heading }: CostTable,
  rows: readonly Row[],
): [string, string] {
  const text = markdownOf([
    [heading, 'requests', 'write units', 'read units'],
    ...rows.map(({ label, requests, writeUnits, readUnits }) => [
      label,
      ...[requests, writeUnits, readUnits].map((value) => value.toLocaleString('en-US')),
    ]),
  ]);
  return fill(page, { [block]: text });
}
