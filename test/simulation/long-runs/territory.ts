import type { ExploredName } from '../explorer/catalogue.ts';

/** Workloads and scenarios in which to look for a bug. */
export interface Territory {
  readonly workloads: readonly string[];
  readonly worlds: readonly ExploredName[];
}

/** Workloads and scenarios that use a file of the library. The first match counts. */
export const TERRITORIES: readonly (readonly [RegExp, Territory])[] = [
  [/^lib\/election\//, { workloads: ['election'], worlds: ['election'] }],
  [/^lib\/locks\/(semaphore|read-write-lock)/, { workloads: ['permits', 'resizing'], worlds: [] }],
  [/^lib\/locks\/shards\//, { workloads: ['shards'], worlds: [] }],
  [
    /^lib\/(hold\/|util\/|table\/(table-clock|time))/,
    {
      workloads: ['untidy', 'lock', 'election', 'permits', 'long-holds', 'resizing', 'footprint'],
      worlds: ['election'],
    },
  ],
  [/^lib\/lambda\//, { workloads: ['lambda'], worlds: [] }],
  [/^lib\/jobs\/schedule\//, { workloads: ['schedule'], worlds: [] }],
  [/^lib\/jobs\//, { workloads: ['once'], worlds: [] }],
  [/^lib\/rate-limit\//, { workloads: ['rate-limit'], worlds: [] }],
  [/^lib\/sharing\//, { workloads: ['quota', 'partitions'], worlds: [] }],
  [/^lib\/barrier\//, { workloads: ['meetings'], worlds: ['latch', 'barrier'] }],
  [/^lib\/naming\//, { workloads: ['naming'], worlds: ['names', 'sequence'] }],
  [/^lib\/config\/rollout/, { workloads: ['rollout'], worlds: [] }],
  [/^lib\/config\//, { workloads: ['config'], worlds: ['config'] }],
  [/^lib\/group\//, { workloads: ['group'], worlds: ['group'] }],
  [/^lib\/transaction\//, { workloads: ['transactions'], worlds: [] }],
  [/^functions\/sentinel\//, { workloads: [], worlds: ['sentinel'] }],
];

export function territoryOf(file: string): Territory | undefined {
  return TERRITORIES.find(([files]) => files.test(file))?.[1];
}

/** All workloads and scenarios. */
export function everywhere(): Territory {
  const all = TERRITORIES.map(([, territory]) => territory);
  return {
    workloads: [...new Set(all.flatMap(({ workloads }) => workloads))],
    worlds: [...new Set(all.flatMap(({ worlds }) => worlds))],
  };
}
