import { describe, expect, test } from 'vitest';
import { type ExploreResult, worldsOf } from '../long-runs/jobs.ts';
import { runQuickJobs } from '../long-runs/quick-jobs.ts';
import { EXPLORED_NAMES, type ExploredName, SINGLE_FAULTS } from './catalogue.ts';

const TIME_LIMIT_MS = 240_000;
/** Number of executions for each primitive, if it has that many. `.ci/checks/proof` runs 12,500. */
const EXECUTIONS = 250;
/** More than any completely explored scenario has. */
const EXECUTIONS_OF_A_WORLD = 20_000;

interface Plan {
  /** Number of scenarios to explore completely, from the first one on. */
  readonly whole: number;
  /** Maximum number of executions of each other scenario. @default `wanted` */
  readonly perWorld?: number;
  /** Total number of executions. @default 250 */
  readonly wanted?: number;
}

/** If no scenario is small, it is better to run some executions of each. */
const A_FEW_OF_EACH: Plan = { whole: 0, perWorld: 25 };

const PLANS: Readonly<Record<ExploredName, Plan>> = {
  election: { whole: SINGLE_FAULTS.length },
  latch: { whole: SINGLE_FAULTS.length },
  // Each party sends two requests to arrive, and polls while it waits.
  barrier: { whole: 1 },
  names: { whole: SINGLE_FAULTS.length },
  sequence: { whole: SINGLE_FAULTS.length },
  group: A_FEW_OF_EACH,
  config: A_FEW_OF_EACH,
  // Each execution lasts for minutes of virtual time.
  sentinel: { whole: 3, wanted: 80 },
};

function executionsOf(results: readonly ExploreResult[]): number {
  return results.reduce((sum, { executions }) => sum + executions, 0);
}

describe('every interleaving of two or three processes', () => {
  test.each(EXPLORED_NAMES)(
    'keeps every guarantee under faults: %s',
    async (primitive) => {
      const { whole, perWorld = EXECUTIONS, wanted = EXECUTIONS } = PLANS[primitive];
      const jobs = worldsOf(primitive).map((_, world) => {
        const limit = world < whole ? EXECUTIONS_OF_A_WORLD : perWorld;
        return { kind: 'explore', primitive, world, limit } as const;
      });
      const results = await runQuickJobs(
        jobs,
        (done) => done.length < whole || executionsOf(done) < wanted,
      );
      for (const result of results) {
        expect(result.failures).toEqual([]);
        if (result.job.world >= whole) continue;
        expect(result.complete, result.title).toBe(true);
      }
      const isExhausted =
        results.length === jobs.length && results.every(({ complete }) => complete);
      if (!isExhausted) expect(executionsOf(results)).toBeGreaterThanOrEqual(wanted);
    },
    TIME_LIMIT_MS,
  );
});
