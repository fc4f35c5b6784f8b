import { SOCKETS } from '../../lib/core/table/dynamo/agent.ts';
import type { Holdfast } from '../../lib/index.ts';
import { SeededRandom, VirtualTable } from '../../lib/testing/index.ts';
import { loadRelease } from '../../test/simulation/simulator/releases.ts';
import { withSockets } from '../../test/support/stage/sockets.ts';
import { atFullSize, atLeast, atMost, type Figure } from '../common/report.ts';

const CALLS_PER_SECOND = 40;
/** Each way, so that a request takes 0.7 s. */
const LATENCY = { fromMs: 340, toMs: 360 };
const WAIT = { timeoutMs: 3_000 };
const IN_TIME_MS = 4_000;

/** Makes a call on a free key. Calls `begin` when the work that it has waited for can begin. */
type Call = (
  library: ReturnType<typeof loadRelease>,
  holdfast: Holdfast,
  key: string,
  begin: () => void,
) => Promise<unknown>;

const CALLS: Readonly<Record<string, Call>> = {
  lock: (_, holdfast, key, begin) => holdfast.lock(key).using(begin, WAIT),
  permit: ({ semaphore }, holdfast, key, begin) =>
    semaphore(holdfast, key, { permits: 2 }).using(begin, WAIT),
  once: ({ once }, holdfast, key, begin) => once(holdfast, key, begin, WAIT),
  take: ({ rateLimit }, holdfast, key, begin) =>
    rateLimit(holdfast, 'api', { limit: 100, perMs: 60_000 }).take(key, WAIT).then(begin),
};

interface Outcome {
  readonly kind: string;
  /** Time until the work began, or the call threw. */
  readonly waitedMs: number;
  readonly isInTime: boolean;
}

async function serve(seconds: number): Promise<readonly Outcome[]> {
  const library = loadRelease('current');
  const table = new VirtualTable({ latency: LATENCY });
  const { clock, network, random } = table.connect();
  const engine = withSockets(network, SOCKETS);
  const holdfast = new library.Holdfast({ engine, clock, random, mode: 'service' });
  await table.clock.run(holdfast.lock('warm').using(() => {}));
  const handle = async ([kind, call]: [string, Call], key: string): Promise<Outcome> => {
    const startMs = clock.monotonicMs();
    let beganMs: number | undefined;
    const hasSucceeded = await call(library, holdfast, key, () => {
      beganMs = clock.monotonicMs();
    }).then(
      () => true,
      () => false,
    );
    const waitedMs = (beganMs ?? clock.monotonicMs()) - startMs;
    return { kind, waitedMs, isInTime: hasSucceeded && waitedMs <= IN_TIME_MS };
  };
  const arrivals = new SeededRandom('arrivals');
  const outcomes: Promise<Outcome>[] = [];
  for (let number = 0; number < seconds * CALLS_PER_SECOND; number += 1) {
    outcomes.push(handle(arrivals.pick(Object.entries(CALLS)), `${number}`));
    await table.clock.advance((-Math.log(1 - arrivals.fraction()) * 1_000) / CALLS_PER_SECOND);
  }
  return table.clock.run(Promise.all(outcomes));
}

const countInTime = (outcomes: readonly Outcome[], kind?: string) =>
  outcomes.filter((each) => each.isInTime && each.kind === (kind ?? each.kind)).length;
const longestMs = (outcomes: readonly Outcome[]) =>
  Math.round(Math.max(...outcomes.map(({ waitedMs }) => waitedMs)));

export const mixedCalls = atFullSize({
  name: 'mixed-calls',
  async run(scale) {
    const seconds = scale === 'full' ? 60 : 5;
    const now = await serve(seconds);
    const all = countInTime(now);
    const byKind = Object.keys(CALLS).flatMap((kind): Figure[] => {
      // The queue is full by then, so the first seconds can't hide a kind that starves.
      const late = countInTime(now.slice(now.length / 2), kind);
      return [
        { name: kind, value: countInTime(now, kind), unit: 'in time' },
        { name: `${kind}, second half`, value: late, unit: 'in time', target: atLeast(late, 100) },
      ];
    });
    const longest = longestMs(now);
    return {
      title: `${CALLS_PER_SECOND} mixed calls a second with timeoutMs: 3000, on a table that takes 0.7 s`,
      method: `${now.length} calls in virtual time. One is in time if it succeeds, and its work begins within 4 s`,
      figures: [
        { name: 'all', value: all, unit: 'in time', target: atLeast(all, 1_500) },
        ...byKind,
        { name: 'longest wait', value: longest, unit: 'ms', target: atMost(longest, IN_TIME_MS) },
      ],
    };
  },
});
