import { priceOfUnits } from '../../lib/core/table/prices.ts';
import { exactly, type Figure, type Section } from '../common/report.ts';
import { MODEL, medianFigure, withSeeds } from '../fleet-size/world.ts';
import { RoundTripWorld } from '../typical-function/round-trip-world.ts';
import { holdfastHandler, powertoolsHandler, type StartHandler } from './handlers.ts';

interface Calls {
  readonly title: string;
  readonly isDuplicate: (call: number) => boolean;
  /** True if each call starts a new environment. */
  readonly isCold?: true;
  readonly resultBytes: number;
  /** Holdfast's target. */
  readonly roundTrips: number;
}

/** Means of one call. */
interface Cost {
  readonly roundTrips: number;
  readonly tookMs: number;
  readonly writes: number;
  readonly reads: number;
}

const KEYS = 50;

const FIRST = { title: 'A first call', isDuplicate: () => false, resultBytes: 100, roundTrips: 2 };
const DUPLICATE = {
  title: 'A duplicate',
  isDuplicate: () => true,
  resultBytes: 100,
  roundTrips: 1,
};
const MIXED = {
  ...FIRST,
  title: 'One duplicate in ten calls',
  isDuplicate: (call: number) => call % 10 === 5,
};

const CALLS: Readonly<Record<string, Calls>> = {
  first: FIRST,
  'first-medium': { ...FIRST, resultBytes: 4_000 },
  'first-large': { ...FIRST, resultBytes: 100_000, roundTrips: 3 },
  cold: { ...FIRST, title: 'A first call in a new environment', isCold: true, roundTrips: 3 },
  mixed: MIXED,
  'mixed-medium': { ...MIXED, resultBytes: 4_000 },
  duplicate: DUPLICATE,
  'duplicate-large': { ...DUPLICATE, resultBytes: 100_000 },
};

export const SECTIONS: readonly Section[] = Object.entries(CALLS).map(([name, calls]) => ({
  name,
  async run(scale) {
    const ours = await withSeeds(scale, (seed) => measure(holdfastHandler, calls, seed));
    const peers = await withSeeds(scale, (seed) => measure(powertoolsHandler, calls, seed));
    const ratios = ours.map((cost, at) => priceOfUnits(cost) / priceOfUnits(peers[at] as Cost));
    return {
      title: `${calls.title}, with a result of ${calls.resultBytes} bytes`,
      method: `${MODEL}; ${KEYS} keys, one after another`,
      figures: [
        ...listFigures('holdfast', ours, calls.roundTrips),
        ...listFigures('powertools', peers),
        medianFigure('price, holdfast over powertools', ratios, 'times'),
      ],
    };
  },
}));

function listFigures(library: string, costs: readonly Cost[], roundTrips?: number): Figure[] {
  const all = (what: keyof Cost) => costs.map((cost) => cost[what]);
  const target = roundTrips === undefined ? undefined : (it: number) => exactly(it, roundTrips);
  const dollars = costs.map((cost) => 1e6 * priceOfUnits(cost));
  return [
    medianFigure(`${library}: round trips`, all('roundTrips'), '', target),
    medianFigure(`${library}: time`, all('tookMs'), 'ms'),
    medianFigure(`${library}: write units`, all('writes'), ''),
    medianFigure(`${library}: read units`, all('reads'), ''),
    medianFigure(`${library}: price`, dollars, 'dollars a million'),
  ];
}

async function measure(start: StartHandler, calls: Calls, seed: number): Promise<Cost> {
  const world = new RoundTripWorld(seed);
  const { clock } = world;
  let runs = 0;
  const work = () => {
    runs += 1;
    return 'x'.repeat(calls.resultBytes);
  };
  const keys = Array.from({ length: KEYS }, (_, index) => `order/${index}`);
  const [warm, other] = [start(world, work), start(world, work)];
  const duplicates = keys.filter((_, index) => calls.isDuplicate(index));
  for (const key of duplicates) await clock.run(other(key));
  // The warm environment has last served what most of its calls are.
  await clock.run(warm(calls.isDuplicate(0) ? 'order/0' : 'earlier'));
  const earlierRuns = runs;
  let tookMs = 0;
  let roundTrips = 0;
  const callAll = async () => {
    const beganMs = clock.monotonicMs();
    world.roundTrips = 0;
    for (const key of keys) await (calls.isCold ? start(world, work) : warm)(key);
    tookMs = clock.monotonicMs() - beganMs;
    roundTrips = world.roundTrips;
  };
  const { writeUnits, readUnits } = await clock.run(world.costOf(callAll));
  const newKeys = KEYS - duplicates.length;
  if (runs - earlierRuns !== newKeys)
    throw new Error(`${newKeys} keys ran ${runs - earlierRuns} times`);
  return {
    roundTrips: roundTrips / KEYS,
    tookMs: tookMs / KEYS,
    writes: writeUnits / KEYS,
    reads: readUnits / KEYS,
  };
}
