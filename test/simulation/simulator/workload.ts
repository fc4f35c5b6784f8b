import type { Engine } from '../../../lib/core/table/engine.ts';
import type { Clock } from '../../../lib/core/util/clock.ts';
import type { TableKeys } from '../../../lib/testing/emulator/table.ts';
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import type { Verdict } from '../checkers/verdict.ts';
import type { SimulatedClient } from './client.ts';
import type { FaultProfile } from './faults.ts';
import type { FewSockets } from './few-sockets.ts';
import type { RowChange } from './table.ts';
import type { World } from './world.ts';

/**
 * Defines what clients do in a run, and checks the results. Each run has its own object.
 */
export interface Workload {
  readonly clientNames: readonly string[];
  /** The application's tables, each with the names of its keys. @default none */
  readonly tables?: TableKeys | undefined;
  /**
   * Limit of each partition key while faults happen, scaled down to a few clients. Reads get three
   * times as much, as in DynamoDB.
   */
  readonly writeUnitsPerSecond?: number | undefined;
  /** Time limit for all clients to finish after the faults. @default ten minutes */
  readonly endingMs?: number | undefined;
  /** @default any number of requests can be under way */
  readonly sockets?: FewSockets | undefined;

  /** Changes what the whole process shares, such as a variable, for the time of the run. */
  enter?(): Disposable;

  /** Changes the faults that the seed has drawn. */
  adjustFaultProfile?(drawn: FaultProfile): FaultProfile;

  /** Replaces the simulator's table. There are no stale reads and no calls of `onChange` then. */
  createEngine?(clock: Clock): Engine;

  /**
   * Runs a process of a client. When the phase is `ending`, it checks once more that everything
   * works, cleans up and returns. Throws only errors that the current faults don't explain.
   */
  program(client: SimulatedClient, world: World): Promise<void>;

  /** Called for each change of a row. */
  onChange?(change: RowChange): void;

  /** Checks everything that has happened so far. Can be called at any time during a run. */
  check(): readonly CheckResult[];

  /** Counts of events, to detect runs in which nothing happens. */
  traffic(): Readonly<Record<string, number>>;
}

export interface CheckResult {
  readonly name: string;
  readonly verdict: Verdict;
  /** True if this checked a history for linearizability. */
  readonly isLinearizability?: boolean;
}

/** Creates a workload for a run, with random behavior. */
export type WorkloadFactory = (random: SeededRandom) => Workload;
