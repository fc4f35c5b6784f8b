import { type Fault, STACK_FAULTS } from './network.ts';
import type { Start } from './programs.ts';
import { OTHER_SCENARIOS, type Scenario, TIMED_SCENARIOS } from './scenarios.ts';
import { type Timing, Trial } from './trial.ts';

const DAY_MS = 86_400_000;
const DEFAULTS: Timing = { leaseMs: 15_000, intervalMs: 30_000, phase: 0 };

/** Each request gets each fault with these. Phase 0 just misses a check, and so leaves least time. */
const FAULTED: readonly Timing[] = [
  DEFAULTS,
  { leaseMs: 3_000, intervalMs: 5_000, phase: 0.5 },
  { leaseMs: 60_000, intervalMs: 900_000, phase: 0.7 },
];

/** These run without a fault, from the least to the most that the manual allows. */
const HEALTHY: readonly Timing[] = [3_000, 15_000, 120_000, DAY_MS].flatMap((leaseMs) =>
  [5_000, 7_000, 11_000, 30_000, 300_000, 900_000]
    .filter((intervalMs) => leaseMs / intervalMs < 100)
    .flatMap((intervalMs) =>
      [0, 0.2, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 0.95, 0.98].map((phase) => ({
        leaseMs,
        intervalMs,
        phase,
      })),
    ),
);

export interface Selection {
  /** @default all */
  readonly scenarios?: RegExp;
  /** Gets the title of each run, and returns false to leave it out. @default all */
  readonly picks?: (title: string) => boolean;
}

/** Runs the scenarios, and returns a line for each promise that a run has broken. */
export async function sweepStack(
  start: Start,
  { scenarios = /./, picks = () => true }: Selection = {},
): Promise<{ readonly runs: number; readonly violations: readonly string[] }> {
  let runs = 0;
  const violations: string[] = [];
  for (const [name, scenario] of Object.entries({ ...TIMED_SCENARIOS, ...OTHER_SCENARIOS })) {
    if (!scenarios.test(name)) continue;
    const titleOf = ({ leaseMs, intervalMs, phase }: Timing, fault = 'no fault') =>
      `${name} | lease ${leaseMs}, interval ${intervalMs}, phase ${phase} | ${fault}`;
    const run = async (title: string, timing: Timing, fault?: Fault) => {
      const trial = new Trial(start, timing, fault);
      runs += 1;
      for (const problem of await play(scenario, trial)) violations.push(`${title} | ${problem}`);
      const { requests } = trial.stack.network;
      if (fault && requests.length <= fault.at) violations.push(`${title} | the fault has missed`);
      return requests;
    };
    const isTimed = name in TIMED_SCENARIOS;
    for (const timing of isTimed ? HEALTHY : []) {
      if (picks(titleOf(timing))) await run(titleOf(timing), timing);
    }
    for (const timing of isTimed ? FAULTED : [DEFAULTS]) {
      const requests = await run(titleOf(timing), timing);
      for (const fault of faultsOf(requests)) {
        const title = titleOf(timing, `${fault.name} at ${fault.at}, ${requests[fault.at]}`);
        if (picks(title)) await run(title, timing, fault);
      }
    }
  }
  return { runs, violations };
}

function faultsOf(requests: readonly string[]): readonly Fault[] {
  return requests.flatMap((_, at) => STACK_FAULTS.map((name) => ({ name, at })));
}

async function play(scenario: Scenario, trial: Trial): Promise<readonly string[]> {
  try {
    return await trial.stack.clock.run(
      scenario(trial).then(() => trial.judge()),
      7 * DAY_MS,
    );
  } catch (error) {
    return [`the scenario has thrown: ${error}`];
  } finally {
    trial.stack.dispose();
  }
}
