import type { Engine } from '../../../lib/core/table/engine.ts';
import { sleep, systemClock } from '../../../lib/core/util/clock.ts';
import { ClientClock } from '../../../lib/testing/client-clock.ts';
import { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import { logUniform } from '../simulator/faults.ts';
import { type Delays, drawRates, type FaultRates } from '../simulator/transactions/faults.ts';
import { startProcess, WALL_OFFSET_MS } from '../simulator/transactions/process.ts';
import { CLIENT_NAMES, Scenario } from '../simulator/transactions/scenario.ts';

export interface TransactionReport {
  /** Number of transactions by outcome, and of faults by name. */
  readonly traffic: Readonly<Record<string, number>>;
  readonly failures: readonly string[];
}

const DELAYS: Delays = {
  way: [0.1, 1],
  lateCopy: [200, 10_000],
  pause: [10, 300],
  rest: [10, 1_000],
};

/**
 * Runs the scenario of the workload `transactions` in real time. The simulator stops time during a
 * request to a real engine, so it would never make that engine handle two at once.
 */
export async function runInRealTime(
  engine: Engine,
  { seed, steps }: { readonly seed: number; readonly steps: number },
): Promise<TransactionReport> {
  const random = new SeededRandom(seed);
  const scenario = new Scenario({ clock: systemClock, engine, delays: DELAYS });
  const faults: Record<string, number> = {};
  const failures: string[] = [];
  let stepsLeft = steps;

  const start = (name: string, rates: FaultRates, onCrash?: () => void) => {
    const wallOffsetMs = random.between(-WALL_OFFSET_MS, WALL_OFFSET_MS);
    const clock = new ClientClock(systemClock, { wallOffsetMs });
    return startProcess({
      name,
      clock,
      random: random.fork(random.id()),
      engine,
      trueClock: systemClock,
      delays: DELAYS,
      // An emulator on a busy machine can need longer for the auditor's large reads.
      requestTimeoutMs: name === 'auditor' ? 20_000 : 600,
      rates: () => rates,
      onFault: (fault) => {
        faults[fault] = (faults[fault] ?? 0) + 1;
      },
      onCrash: () => {
        clock.stop();
        onCrash?.();
      },
    });
  };
  const runProcess = (name: string, rates: FaultRates) =>
    new Promise<void>((end, fail) => {
      // The code of a process that has crashed never goes on, so the crash ends the wait for it.
      const client = start(name, rates, end);
      const work = async () => {
        while (stepsLeft > 0) {
          stepsLeft -= 1;
          await scenario.step(client);
        }
      };
      work().then(end, fail);
    });
  const runClient = async (name: string, rates: FaultRates) => {
    while (stepsLeft > 0) {
      await runProcess(name, rates).catch((error: unknown) => {
        failures.push(error instanceof Error ? (error.stack ?? error.message) : `${error}`);
        stepsLeft = 0;
      });
      await sleep(systemClock, logUniform(random, ...DELAYS.pause));
    }
  };
  const runOutside = async () => {
    while (stepsLeft > 0) await scenario.stepOutside(random);
  };

  const rates = drawRates(random.fork('rates'));
  const auditor = start('auditor', {});
  await scenario.open(auditor);
  await Promise.all([...CLIENT_NAMES.map((name) => runClient(name, rates)), runOutside()]);
  for (const { name, verdict } of await scenario.audit(auditor)) {
    if (!verdict.ok) failures.push(`${name}: ${verdict.explanation}`);
  }
  return { traffic: { ...scenario.ended, ...faults }, failures };
}
