/** The rows of `docs/proof/planted.json`, and the page that sums them up. */
import type { ExploredName } from '../explorer/catalogue.ts';

export type Detection =
  | {
      readonly kind: 'seed';
      readonly workload: string;
      readonly seed: number;
      /** Name of the failed check. */
      readonly check: string;
    }
  | {
      readonly kind: 'world';
      readonly primitive: ExploredName;
      readonly title: string;
      /** Number of the execution within the scenario, from 1. */
      readonly execution: number;
    };

export interface Row {
  readonly bug: string;
  readonly mistake: string;
  /** Tests and regression seeds that name the bug. */
  readonly tests: readonly string[];
  /** `not covered` if no workload or small world is assigned to the bug's file. */
  readonly detection: Detection | 'not noticed' | 'not covered';
  /** The search that gave `detection`. */
  readonly run: {
    readonly commit: string;
    readonly date: string;
    readonly seeds: number;
    readonly executions: number;
  };
}

export function isDetection(detection: Row['detection']): detection is Detection {
  return typeof detection === 'object';
}

export function summaryOf(rows: readonly Row[]): string {
  const directed = rows.filter(({ tests }) => tests.length > 0).length;
  const results = rows.map(({ detection }) =>
    isDetection(detection) ? detection.kind : detection,
  );
  const runs = rows.map(({ run }) => [run.date, run.commit, run.seeds, run.executions].join(' | '));
  return `# Planted bugs

A planted bug removes one protection from the library. Of ${rows.length} such bugs, ${directed} have a directed test, which
must notice its bug before every release.

The simulator and the explorer also search for them, without knowing the bug:

| result of the search | bugs |
|---|---:|
| found by the simulator | ${count(results, 'seed')} |
| found only by the explorer | ${count(results, 'world')} |
| not found | ${count(results, 'not noticed')} |
| in code that the search leaves out | ${count(results, 'not covered')} |

For the last two rows, the directed test is the only check. Some of those bugs only cost time or requests, and some need
a longer search. A seed has 800 requests, and a small world has two processes and one fault.

| date | commit | seeds of each workload | executions of each small world | bugs |
|---|---|---:|---:|---:|
${[...new Set(runs)]
  .sort()
  .map((run) => `| ${run} | ${count(runs, run)} |`)
  .join('\n')}

\`npm run proof:planted\` writes this page. In the repository, \`docs/proof/planted.json\` has each bug with its mistake, its
tests, and its result.
`;
}

function count<Value>(values: readonly Value[], wanted: NoInfer<Value>): number {
  return values.filter((value) => value === wanted).length;
}
