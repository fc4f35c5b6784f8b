import { TABLE, WIRE_ENGINES, withEngine } from '../common/engines.ts';
import { buildThisRelease, bundleFunction, runAsFunction } from '../common/functions.ts';
import { compareTimes } from '../common/peer-times.ts';
import { atMost, type Figure, type Section, timed } from '../common/report.ts';
import { withRoundTrip } from '../common/round-trip-proxy.ts';

const ROUND_TRIP_MS = 4.5;
const CALLS_IN_ROUND = 10;
const FUNCTIONS = ['bench/once/functions/holdfast.ts', 'bench/once/functions/powertools.ts'];

interface Traffic {
  readonly resultBytes: number;
  readonly duplicatesInRound: number;
  /** Limit for Holdfast's time over that of Powertools. */
  readonly ratioMax?: number;
}

const TRAFFIC: Readonly<Record<string, Traffic>> = {
  'a first call, 100 bytes': { resultBytes: 100, duplicatesInRound: 0, ratioMax: 1.1 },
  'a first call, 5 KB': { resultBytes: 5_000, duplicatesInRound: 0, ratioMax: 1.1 },
  'a first call, 100 KB': { resultBytes: 100_000, duplicatesInRound: 0 },
  'one duplicate in ten calls, 100 bytes': { resultBytes: 100, duplicatesInRound: 1 },
  'a duplicate, 100 bytes': { resultBytes: 100, duplicatesInRound: CALLS_IN_ROUND },
  'a duplicate, 100 KB': { resultBytes: 100_000, duplicatesInRound: CALLS_IN_ROUND },
};

export const realTime: Section = {
  name: 'real-time',
  async run(scale) {
    const folder = await buildThisRelease();
    const bundles = await Promise.all(FUNCTIONS.map((source) => bundleFunction(source, folder)));
    const [rounds, warmUpRounds] = scale === 'quick' ? [2, 0] : [30, 10];
    const figures: Figure[] = [];
    const measure = async (port: number) => {
      for (const [name, { ratioMax, ...traffic }] of Object.entries(TRAFFIC)) {
        const plan = { ...traffic, rounds, warmUpRounds, callsInRound: CALLS_IN_ROUND };
        const command = ['bench/once/invocations.cjs', JSON.stringify(plan), ...bundles];
        const output = await runAsFunction(command, { PORT: `${port}`, HOLDFAST_TABLE: TABLE });
        const judge = (ratio: number) => (ratioMax ? timed(atMost(ratio, ratioMax)) : undefined);
        figures.push(...compareTimes(name, JSON.parse(output), judge));
      }
    };
    for (const engine of WIRE_ENGINES.slice(0, 1)) {
      await withEngine(engine, ({ port }) => withRoundTrip(port, ROUND_TRIP_MS, measure));
    }
    return {
      title: `A warm function beside Powertools, at ${ROUND_TRIP_MS} ms a round trip`,
      method: `bundles of the built package, without TLS; ${rounds} rounds of ${CALLS_IN_ROUND} calls, in turns`,
      figures,
    };
  },
};
