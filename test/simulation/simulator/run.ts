import type { Engine } from '../../../lib/core/table/engine.ts';
import { yieldToEventLoop } from '../../../lib/core/util/event-loop.ts';
import { CapacityMeter } from '../../../lib/testing/capacity-meter.ts';
import type { FaultName } from '../../../lib/testing/fault-plan.ts';
import { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../../lib/testing/virtual-clock.ts';
import type { Fleet } from '../../support/git/releases.ts';
import { drawFaultProfile, type FaultProfile, type NemesisName } from './faults.ts';
import { type RowChange, SimulatedTable } from './table.ts';
import { Trace } from './trace.ts';
import { collectWarnings } from './warnings.ts';
import type { Workload, WorkloadFactory } from './workload.ts';
import { type FaultCounts, World } from './world.ts';

export interface RunOptions {
  readonly seed: number;
  readonly workload: WorkloadFactory;
  /** Number of requests that take effect before the fault phase ends. */
  readonly operations: number;
  /** @default 'current' */
  readonly fleet?: Fleet | undefined;
  /** Stops the run after this number of events. @default never */
  readonly eventsMax?: number | undefined;
  /** Changes the faults of the run, for tests that deliberately break an assumption. */
  readonly adjustFaultProfile?: ((faultProfile: FaultProfile) => FaultProfile) | undefined;
  /** Called with every line of the trace. */
  readonly onLine?: ((line: string) => void) | undefined;
  /** Wraps the memory engine, to compare it with another one. */
  readonly besides?: ((memory: Engine, clock: VirtualClock) => Engine) | undefined;
}

export interface RunReport {
  readonly seed: number;
  /** Hash of the trace, equal for identical runs. */
  readonly hash: string;
  readonly events: number;
  readonly operations: number;
  /** Number of operations that took effect during the fault phase. */
  readonly operationsUnderFaults: number;
  readonly virtualMs: number;
  readonly faults: Readonly<FaultCounts>;
  readonly nemeses: Readonly<Record<NemesisName, number>>;
  /** Faults that were possible in this run. */
  readonly enabled: readonly (FaultName | NemesisName)[];
  readonly traffic: Readonly<Record<string, number>>;
  /** Number of histories that were found to be linearizable. */
  readonly histories: number;
  /** Number of facts that all checks together have examined. */
  readonly facts: number;
  readonly failure: RunFailure | undefined;
}

export interface RunFailure {
  /** Name of the check that failed, or `liveness` or `program`. */
  readonly name: string;
  readonly explanation: string;
}

/** Limits the length of the fault phase if few operations succeed. */
const EVENTS_PER_OPERATION_MAX = 100;
/** Duration of the calm between the fault phase and the end. */
const CALM_MS = 3_000;
/** Time limit for all clients to finish, which includes having every lock once. */
const ENDING_MS = 600_000;

/** Runs a seed and checks the result. */
export async function runSeed(options: RunOptions): Promise<RunReport> {
  const random = new SeededRandom(options.seed);
  const clock = new VirtualClock({ settles: 'microtasks' });
  await alignIterations(clock);
  const drawn = drawFaultProfile(random.fork('weather'));
  const workload = options.workload(random.fork('workload'));
  const usual = workload.adjustFaultProfile?.(drawn) ?? drawn;
  const faultProfile = options.adjustFaultProfile?.(usual) ?? usual;
  const trace = new Trace(options.onLine);
  const capacity = capacityOf(workload, clock);
  const onChange = (change: RowChange) => workload.onChange?.(change);
  const besides = (memory: Engine) => options.besides?.(memory, clock) ?? memory;
  const table = new SimulatedTable(clock, onChange, capacity, workload.tables, besides);
  const ownEngine = workload.createEngine?.(clock);
  using _ = workload.enter?.();
  const world = new World({
    clock,
    random: random.fork('world'),
    faultProfile,
    trace,
    engine: ownEngine ? besides(ownEngine) : table.engine,
    history: table.history,
    clientNames: workload.clientNames,
    fleet: options.fleet ?? 'current',
    sockets: workload.sockets,
    program: (client, world) => workload.program(client, world),
  });
  const problem = await collectWarnings(() => play(world, workload, options, capacity));
  const checked = check(workload);
  return {
    seed: options.seed,
    hash: trace.hash(),
    events: clock.firedTimers,
    operations: world.operations,
    operationsUnderFaults: world.operationsUnderFaults,
    virtualMs: clock.monotonicMs(),
    faults: world.faults,
    nemeses: world.nemesis.counts,
    enabled: [...(Object.keys(faultProfile.rates) as FaultName[]), ...faultProfile.nemeses.keys()],
    traffic: {
      ...workload.traffic(),
      ...workload.sockets?.traffic,
      ...(capacity && { throttled: capacity.bill().throttled }),
    },
    histories: checked.histories,
    facts: checked.facts,
    failure: problem ?? checked.failure,
  };
}

/**
 * Settles until the clock has taken a full iteration of the event loop. All clocks of a process
 * share the count between such iterations, and one lets a transaction commit before its timer.
 * Without this, a run would depend on the runs before it, and its seed would not replay it.
 */
async function alignIterations(clock: VirtualClock): Promise<void> {
  let hasTurned = false;
  void yieldToEventLoop().then(() => {
    hasTurned = true;
  });
  while (!hasTurned) await clock.settle();
}

/** Runs the fault phase, the calm and the end. */
async function play(
  world: World,
  { endingMs = ENDING_MS }: Workload,
  options: RunOptions,
  capacity: CapacityMeter | undefined,
): Promise<RunFailure | undefined> {
  const { clock } = world;
  const { operations, eventsMax = Number.POSITIVE_INFINITY } = options;
  const drive = async (isOver: () => boolean): Promise<boolean> => {
    while (!isOver() && world.failure === undefined) {
      if (clock.firedTimers >= eventsMax || !(await clock.step())) return false;
    }
    return world.failure === undefined;
  };
  const faultyEventsMax = operations * EVENTS_PER_OPERATION_MAX;
  const passed = (durationMs: number) => {
    const untilMs = clock.monotonicMs() + durationMs;
    return () => clock.monotonicMs() >= untilMs;
  };
  await clock.settle();
  if (
    !(await drive(() => world.operations >= operations || clock.firedTimers >= faultyEventsMax))
  ) {
    return problemOf(world, eventsMax);
  }
  if (capacity !== undefined) capacity.throttles = false;
  world.calm();
  if (!(await drive(passed(CALM_MS)))) return problemOf(world, eventsMax);
  world.phase = 'ending';
  world.note('ending');
  const late = passed(endingMs);
  if (!(await drive(() => world.runningPrograms === 0 || late()))) {
    return problemOf(world, eventsMax);
  }
  if (world.runningPrograms === 0) return undefined;
  const bound = `${endingMs} ms after the fault phase`;
  const explanation = `${world.runningPrograms} programs have not ended ${bound}`;
  return { name: 'liveness', explanation };
}

function capacityOf(
  { writeUnitsPerSecond }: Workload,
  clock: VirtualClock,
): CapacityMeter | undefined {
  if (writeUnitsPerSecond === undefined) return undefined;
  const readUnitsPerSecond = 3 * writeUnitsPerSecond;
  return new CapacityMeter({ clock, readUnitsPerSecond, writeUnitsPerSecond });
}

function problemOf(world: World, eventsMax: number): RunFailure | undefined {
  const { failure, clock } = world;
  if (failure !== undefined) {
    const explanation =
      failure instanceof Error ? (failure.stack ?? failure.message) : `${failure}`;
    return { name: 'program', explanation };
  }
  if (clock.firedTimers >= eventsMax) return undefined;
  return { name: 'liveness', explanation: 'nothing can happen any more, and not all have ended' };
}

function check(workload: Workload): {
  failure: RunFailure | undefined;
  histories: number;
  facts: number;
} {
  let histories = 0;
  let facts = 0;
  const results = workload.check().concat(workload.sockets?.check() ?? []);
  for (const { name, verdict, isLinearizability } of results) {
    if (!verdict.ok) {
      const explanation = `${verdict.anomaly}: ${verdict.explanation}`;
      return { failure: { name, explanation }, histories, facts };
    }
    facts += verdict.checked;
    if (isLinearizability === true) histories += 1;
  }
  return { failure: undefined, histories, facts };
}
