import { type Compared, type Comparison, compare } from '../../behavior/compare/compare.ts';
import * as library from '../../mutation/surface.ts';
import type { Fleet } from '../../support/git/releases.ts';
import {
  type CastSize,
  DOUBLE_FAULTS,
  EXPLORED,
  type ExploredName,
  SINGLE_FAULTS,
  type SmallWorld,
} from '../explorer/catalogue.ts';
import { explore } from '../explorer/explore.ts';
import { type Found, type Search, search } from '../generated/search.ts';
import { describeFailure, runOptions, runTwice } from '../simulator/failure.ts';
import { runSeed } from '../simulator/run.ts';
import { count, emptyTally, type Tally } from '../simulator/tally.ts';

/** A piece of work for one process, as plain data. */
export type Job = SimulateJob | ExploreJob | ProgramsJob | CompareJob;

export interface SimulateJob {
  readonly kind: 'simulate';
  /** One of `EVERY_WORKLOAD`. */
  readonly workload: string;
  readonly fleet?: Fleet | undefined;
  readonly fromSeed: number;
  readonly toSeed: number;
  readonly operations: number;
  /** Every n-th seed is run twice. */
  readonly repeatEvery: number;
}

export interface ExploreJob {
  readonly kind: 'explore';
  readonly primitive: ExploredName;
  /** Index of the scenario in {@link worldsOf}. */
  readonly world: number;
  /** Maximum number of executions. */
  readonly limit: number;
}

export interface ProgramsJob extends Search {
  readonly kind: 'programs';
}

export interface ProgramsResult extends Found {
  readonly kind: 'programs';
  readonly job: ProgramsJob;
}

export interface CompareJob extends Comparison {
  readonly kind: 'compare';
}

export interface CompareResult extends Compared {
  readonly kind: 'compare';
  readonly job: CompareJob;
}

export interface SimulateResult {
  readonly kind: 'simulate';
  readonly job: SimulateJob;
  readonly tally: Tally;
  /** Number of seeds that were run twice with the same result. */
  readonly repeated: number;
  readonly failures: readonly string[];
}

export interface ExploreResult {
  readonly kind: 'explore';
  readonly job: ExploreJob;
  readonly title: string;
  readonly executions: number;
  readonly operations: number;
  readonly decisionsMax: number;
  /** True if all executions of the scenario were run. */
  readonly complete: boolean;
  readonly failures: readonly string[];
}

export type JobResult = SimulateResult | ExploreResult | ProgramsResult | CompareResult;

/** Result of a kind of job. */
export type ResultOf<Some extends Job> = Extract<JobResult, { readonly kind: Some['kind'] }>;

export function runJob(job: Job): Promise<JobResult> {
  switch (job.kind) {
    case 'simulate':
      return simulate(job);
    case 'explore':
      return exploreWorld(job);
    case 'programs':
      return search(library, job).then((found) => ({ kind: 'programs', job, ...found }));
    case 'compare':
      return compare(job).then((compared) => ({ kind: 'compare', job, ...compared }));
  }
}

/**
 * The scenarios of a primitive, the most useful ones first: two clients with one fault, then three
 * clients, then two faults. Those with two pauses come last, because they have the most executions.
 */
export function worldsOf(primitive: ExploredName): readonly SmallWorld[] {
  const worlds = (size: CastSize, faults: typeof SINGLE_FAULTS) =>
    EXPLORED[primitive](size, faults);
  const isLarge = (faults: object) => 'pauses' in faults || 'delays' in faults;
  return [
    ...worlds('two', SINGLE_FAULTS),
    ...worlds(
      'two',
      DOUBLE_FAULTS.filter((faults) => !isLarge(faults)),
    ),
    ...worlds('three', SINGLE_FAULTS),
    ...worlds('two', DOUBLE_FAULTS.filter(isLarge)),
  ];
}

async function simulate(job: SimulateJob): Promise<SimulateResult> {
  const { workload, operations, fleet } = job;
  const tally = emptyTally();
  const failures: string[] = [];
  let repeated = 0;
  for (let seed = job.fromSeed; seed <= job.toSeed; seed += 1) {
    const options = { workload, seed, operations, fleet };
    const isRepeated = seed % job.repeatEvery === 0;
    const report = isRepeated ? await runTwice(options) : await runSeed(runOptions(options));
    count(tally, report);
    if (isRepeated) repeated += 1;
    if (report.failure !== undefined) failures.push(await describeFailure(options, report));
  }
  return { kind: 'simulate', job, tally, repeated, failures };
}

async function exploreWorld(job: ExploreJob): Promise<ExploreResult> {
  const { primitive, limit } = job;
  const world = worldsOf(primitive)[job.world];
  if (world === undefined) throw new RangeError(`${primitive} has no world ${job.world}`);
  const { title, run } = world;
  let operations = 0;
  const result = { kind: 'explore', job, title, failures: [] } as const;
  try {
    const explored = await explore(
      async (chooser) => {
        operations += await run(chooser);
      },
      { limit },
    );
    return { ...result, ...explored, operations };
  } catch (error) {
    const failure = `${title}: ${error instanceof Error ? error.message : error}`;
    const nothing = { executions: 0, decisionsMax: 0, complete: false };
    return { ...result, ...nothing, operations, failures: [failure] };
  }
}
