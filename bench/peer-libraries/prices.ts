import { MONTH_HOURS } from '../../lib/core/table/prices.ts';
import type { Results } from '../fleet-size/fleet/results.ts';

/** List prices in us-east-1, November 2026. This one is for Valkey; Redis costs $0.032. */
const CACHE_T4G_SMALL_HOUR = 0.0256;
const T4G_SMALL_HOUR = 0.0168;
const T4G_MEDIUM_HOUR = 0.0336;
const DISK = 20 * 0.08;

/** Dollars per month for a number of processes. Holdfast's come from `npm run bench -- fleet-size`. */
const PRICES: Readonly<Record<string, (results: Results, size: number) => number | undefined>> = {
  'Holdfast, on demand': (results, size) => results.month?.[size]?.dollars,
  'Holdfast, on demand, with hints': (results, size) =>
    results['month-with-hints']?.[size]?.dollars,
  'Holdfast, on demand, with hints and rare heartbeats': (results, size) =>
    results['month-tuned']?.[size]?.dollars,
  'Holdfast, provisioned': (results, size) => results.month?.[size]?.provisioned,
  'Holdfast, provisioned, with hints': (results, size) =>
    results['month-with-hints']?.[size]?.provisioned,
  'ElastiCache, 2 × cache.t4g.small': () => 2 * MONTH_HOURS * CACHE_T4G_SMALL_HOUR,
  'ZooKeeper, 3 × t4g.small': () => 3 * (MONTH_HOURS * T4G_SMALL_HOUR + DISK),
  'ZooKeeper, 3 × t4g.medium': () => 3 * (MONTH_HOURS * T4G_MEDIUM_HOUR + DISK),
};

/** Returns the cells of a table for fleets of these sizes, with its heading. */
export function priceTable(results: Results, sizes: readonly number[]): string[][] {
  const whole = (value = Number.NaN) => Math.round(value).toLocaleString('en-US');
  return [
    ['', ...sizes.map((size) => `${whole(size)} processes`)],
    ...Object.entries(PRICES).map(([name, priceOf]) => [
      name,
      ...sizes.map((size) => `$${whole(priceOf(results, size))}`),
    ]),
  ];
}
