import assert from 'node:assert/strict';
import { priceOfUnits } from '../../lib/core/table/prices.ts';
import { transactions } from '../../lib/transaction/index.ts';
import { exactly, type Figure, type Section } from '../common/report.ts';
import { TABLES } from '../fleet-size/calls/metered-world.ts';
import { MODEL, medianFigure, withSeeds } from '../fleet-size/world.ts';
import { RoundTripWorld } from './round-trip-world.ts';
import { ITEMS, PRICE, type Purchase, type StartShop } from './shop.ts';
import { withHoldfast } from './with-holdfast.ts';
import { withPowertools } from './with-powertools.ts';

type Kind = keyof typeof TITLES;

/** Means of one request. */
interface Cost {
  readonly roundTrips: number;
  readonly tookMs: number;
  readonly writes: number;
  readonly reads: number;
}

type Targets = Partial<Cost>;

interface Way {
  readonly name: string;
  readonly start: StartShop;
  readonly targets?: Partial<Record<Kind, Targets>>;
}

const WAYS: readonly Way[] = [
  {
    name: 'transact with a key, reads side by side',
    start: withHoldfast({ keyOf: 'transact', reads: 'side by side' }),
    targets: { first: { roundTrips: 4, writes: 9 } },
  },
  {
    name: 'once around transact, reads side by side',
    start: withHoldfast({ keyOf: 'once', reads: 'side by side' }),
  },
  {
    name: 'once around transact, reads in turn',
    start: withHoldfast({ keyOf: 'once', reads: 'in turn' }),
    targets: { first: { roundTrips: 7, writes: 11 } },
  },
  { name: 'powertools around a transaction by hand', start: withPowertools },
];

const TITLES = {
  first: 'A first call, in a warm environment',
  duplicate: 'A duplicate, in a warm environment',
  cold: 'A first call, in a new environment',
};
const CALLS = 50;
const ENVIRONMENTS = 5;
const SHOW = 'show/1';
const SEATS = 1_000;
const CREDIT = 100;
/** Clients repeat a request after their timeout. */
const REPEAT_AFTER_MS = 5_000;

export const SECTIONS: readonly Section[] = (Object.keys(TITLES) as Kind[]).map((kind) => ({
  name: kind,
  async run(scale) {
    const figures: Figure[] = [];
    for (const { name, start, targets } of WAYS) {
      const costs = await withSeeds(scale, (seed) => {
        const world = new RoundTripWorld(seed);
        return world.clock.run(measure(world, start, kind));
      });
      figures.push(...listFigures(name, costs, targets?.[kind]));
    }
    const method = `${MODEL}; ${CALLS} customers, one after another, with full buckets`;
    return { title: TITLES[kind], method, figures };
  },
}));

function listFigures(way: string, costs: readonly Cost[], targets: Targets = {}): Figure[] {
  const figure = (what: keyof Cost, name: string, unit = '') => {
    const expected = targets[what];
    const target = expected === undefined ? undefined : (it: number) => exactly(it, expected);
    const values = costs.map((cost) => cost[what]);
    return medianFigure(`${way}: ${name}`, values, unit, target);
  };
  const dollars = costs.map((cost) => 1e6 * priceOfUnits(cost));
  return [
    figure('roundTrips', 'round trips'),
    figure('tookMs', 'time', 'ms'),
    figure('writes', 'write units'),
    figure('reads', 'read units'),
    medianFigure(`${way}: price`, dollars, 'dollars a million'),
  ];
}

async function measure(world: RoundTripWorld, start: StartShop, kind: Kind): Promise<Cost> {
  const { clock } = world;
  const items = transactions(world.holdfast, { tables: TABLES });
  const all = Array.from({ length: ENVIRONMENTS + CALLS }, (_, index): Purchase => {
    return { customer: `customer/${index}`, requestId: `request-${index}`, show: SHOW };
  });
  // By a transaction, because the first use of an item that has no version costs more.
  await items.transact((tx) => {
    tx.put(ITEMS, { id: SHOW, left: SEATS });
    for (const { customer } of all) tx.put(ITEMS, { id: customer, credit: CREDIT });
  });
  const buy = async (handler: ReturnType<StartShop>, index: number) => {
    const number = await handler(all[index] as Purchase);
    assert.equal(number, index + 1, 'numbers have no gap, and a duplicate gets the first number');
  };
  const warm = Array.from({ length: ENVIRONMENTS }, () => start(world));
  for (const [index, handler] of warm.entries()) await buy(handler, index);

  let tookMs = 0;
  let roundTrips = 0;
  const buyAll = async () => {
    const beganMs = clock.monotonicMs();
    world.roundTrips = 0;
    for (let index = ENVIRONMENTS; index < all.length; index += 1) {
      await buy(kind === 'cold' ? start(world) : world.random.pick(warm), index);
    }
    tookMs = clock.monotonicMs() - beganMs;
    roundTrips = world.roundTrips;
  };
  if (kind === 'duplicate') {
    await buyAll();
    await world.sleep(REPEAT_AFTER_MS);
  }
  const { writeUnits, readUnits } = await world.costOf(buyAll);

  const ids = [SHOW, ...all.map(({ customer }) => customer)];
  const [show, ...accounts] = await items.read(ids.map((id) => [ITEMS, { id }]));
  assert.equal(show?.left, SEATS - all.length, 'each purchase takes one seat');
  for (const account of accounts) assert.equal(account?.credit, CREDIT - PRICE, 'each pays once');
  return {
    roundTrips: roundTrips / CALLS,
    tookMs: tookMs / CALLS,
    writes: writeUnits / CALLS,
    reads: readUnits / CALLS,
  };
}
