import { SeededRandom } from '../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../lib/testing/virtual-clock.ts';
import { atLeast, atMost, exactly, type Figure, type Section } from '../common/report.ts';
import { median, range, sum } from '../common/statistics.ts';
import { Arrivals } from './arrivals.ts';
import {
  CLIENTS,
  type Contest,
  contend,
  GRANTS,
  HOLD_MS,
  KINDS,
  type Kind,
  userOf,
} from './contest.ts';
import { contestants, ROUND_TRIP_MS } from './contestants.ts';
import { pollingLock } from './polling-lock.ts';

interface Counted extends Contest {
  readonly requests: number;
  readonly writes: number;
  readonly overtaken: number;
}

const POLLING = 'polling lock';

/** Throughput and cost of a contended lock when only the network takes time. */
export const contention: Section = {
  name: 'contention',
  async run(scale) {
    const seeds = scale === 'quick' ? [1] : [1, 2, 3, 4, 5];
    const figures: Figure[] = [];
    let polledPerSecond = 0;
    for (const kind of [POLLING, ...KINDS] as const) {
      const runs: Counted[] = [];
      for (const seed of seeds) runs.push(await once(kind, seed));
      const figure = (key: keyof Counted, name: string, unit: string): Figure => {
        const values = runs.map((run) => run[key]);
        return { name: `${kind}: ${name}`, value: median(values), unit, spread: range(values, 1) };
      };
      const rate = figure('grantsPerSecond', 'throughput', 'grants/s');
      const wait = figure('longestWaitMs', 'longest wait', 'ms');
      const writes = figure('writes', 'writes', 'a grant');
      if (kind === POLLING) {
        polledPerSecond = rate.value;
        figures.push(rate, wait, writes);
        continue;
      }
      const overtaken = sum(runs.map((run) => run.overtaken));
      figures.push(
        { ...rate, target: atLeast(rate.value, Math.ceil(0.9 * polledPerSecond)) },
        { ...wait, target: atMost(wait.value, 125) },
        { ...writes, target: atMost(writes.value, 2.1) },
        figure('requests', 'requests', 'a grant'),
        {
          name: `${kind}: overtaken in the queue`,
          value: overtaken,
          unit: 'waiters',
          target: exactly(overtaken, 0),
        },
      );
    }
    return {
      title: `Contention: ${CLIENTS} processes, ${HOLD_MS} ms holds, ${ROUND_TRIP_MS} ms away`,
      method: `${GRANTS} grants, the same number to each, in virtual time; median of the runs`,
      figures,
    };
  },
};

async function once(kind: Kind | typeof POLLING, seed: number): Promise<Counted> {
  const clock = new VirtualClock();
  const arrivals = new Arrivals();
  const onWrite = arrivals.note.bind(arrivals);
  const all = await contestants({ size: CLIENTS, clock, seed, onWrite });
  const rivals = all.map(({ holdfast, engine }, number) =>
    kind === POLLING
      ? pollingLock(engine, clock, new SeededRandom(`${seed} ${number}`))
      : userOf(holdfast, kind),
  );
  const contest = await clock.run(contend(rivals, clock));
  const writes = sum(all.map(({ engine }) => engine.writes)) / GRANTS;
  const reads = sum(all.map(({ engine }) => engine.reads)) / GRANTS;
  return { ...contest, writes, requests: writes + reads, overtaken: arrivals.overtaken };
}
