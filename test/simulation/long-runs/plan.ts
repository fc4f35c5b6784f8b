import { rangeOf, type Seeds } from '../../commands/options.ts';
import { SIMULATIONS } from '../../commands/published.ts';
import type { Fleet } from '../../support/git/releases.ts';
import { LATEST_RELEASE } from '../../support/git/releases.ts';
import { EXPLORED_NAMES, type ExploredName } from '../explorer/catalogue.ts';
import { WORKLOAD_NAMES } from '../simulator/catalogue.ts';
import { type ExploreJob, type SimulateJob, worldsOf } from './jobs.ts';

export type ProofJob = SimulateJob | ExploreJob;

/** Seeds of each workload: on today's release alone, and beside the latest one. */
const SEEDS = { current: 275, mixed: 50 } as const;
/** These draw the most options from the seed, so they need more seeds to cover the combinations. */
const VARIED = [
  'untidy',
  'lambda',
  'once',
  'schedule',
  'quota',
  'partitions',
  'few-sockets',
  'stuck',
];
const VARIED_SEEDS = 1_000;
/** Number of requests per seed while faults happen. */
const OPERATIONS = 600;
const SEEDS_PER_JOB = 25;
/** Number of executions per primitive, if it has that many. */
const EXECUTIONS = 500_000;
/** Every 25th seed is run twice to check determinism. */
const REPEAT_EVERY = 25;

interface PlanOptions {
  readonly executionsPerWorld?: number;
  /** An open range gets as many seeds as the workload and the scale ask for. */
  readonly seeds?: Seeds;
}

/** All jobs of the proof. A `scale` below 1 makes it smaller. */
export function planProof(
  scale: number,
  { executionsPerWorld = SIMULATIONS.executionsPerWorld, seeds = { first: 1 } }: PlanOptions = {},
): readonly ProofJob[] {
  // A smaller proof has fewer scenarios, and fewer executions of each.
  const limit = Math.ceil(executionsPerWorld * Math.sqrt(scale));
  const simulations = WORKLOAD_NAMES.flatMap((workload) => [
    ...simulateJobs(workload, 'current', scale, seeds),
    ...simulateJobs(workload, LATEST_RELEASE, scale, seeds),
  ]);
  return [
    // If time runs out, every workload has had its share.
    ...simulations.sort((one, other) => one.fromSeed - other.fromSeed),
    ...EXPLORED_NAMES.flatMap((primitive) => exploreJobs(primitive, limit)),
  ];
}

/**
 * Chooses the next job: first all seeds, then scenarios of the primitive with the fewest executions
 * so far. If time runs out, all primitives have had their share.
 */
export function nextJob(
  waiting: readonly ProofJob[],
  scale: number,
  executionsOf: (primitive: ExploredName) => number,
): ProofJob | undefined {
  const seeds = waiting.find((job) => job.kind === 'simulate');
  if (seeds !== undefined) return seeds;
  let next: { readonly job: ProofJob; readonly executions: number } | undefined;
  for (const job of waiting) {
    if (job.kind !== 'explore') continue;
    const executions = executionsOf(job.primitive);
    if (executions >= (next?.executions ?? EXECUTIONS * scale)) continue;
    next = { job, executions };
  }
  return next?.job;
}

export function partOfJob(job: ProofJob): string {
  if (job.kind === 'explore') return `explore ${job.primitive}`;
  const { workload, fleet = 'current' } = job;
  return `simulate ${workload}${fleet === 'current' ? '' : `, beside ${fleet}`}`;
}

/** Returns the name of a part without the release that ran beside it. */
export function subjectOfPart(part: string): string {
  return part.replace(/, beside .*/, '');
}

function exploreJobs(primitive: ExploredName, limit: number): ExploreJob[] {
  return worldsOf(primitive).map((_, world) => ({ kind: 'explore', primitive, world, limit }));
}

function simulateJobs(workload: string, fleet: Fleet, scale: number, seeds: Seeds): SimulateJob[] {
  const alone = VARIED.includes(workload) ? VARIED_SEEDS : SEEDS.current;
  const count = Math.ceil((fleet === 'current' ? alone : SEEDS.mixed) * scale);
  const { first: firstSeed, last: lastSeed } = rangeOf(seeds, count);
  const jobs: SimulateJob[] = [];
  for (let fromSeed = firstSeed; fromSeed <= lastSeed; fromSeed += SEEDS_PER_JOB) {
    const toSeed = Math.min(lastSeed, fromSeed + SEEDS_PER_JOB - 1);
    jobs.push({
      kind: 'simulate',
      workload,
      fromSeed,
      toSeed,
      fleet,
      operations: OPERATIONS,
      repeatEvery: REPEAT_EVERY,
    });
  }
  return jobs;
}
