/** The transactions of the guide, each beside hand-written code. */
import { z } from 'zod';
import { type Transaction, typedTable } from '../../../lib/transaction/index.ts';
import { rateLimit } from '../../../test/simulation/simulator/releases.ts';
import { DATA } from '../world.ts';
import { add, advance, batchedByHand, byHand, check, create } from './by-hand.ts';
import { type Body, collected, grouped, keyed } from './by-library.ts';
import { HOT, NEXT, PAYERS, SHARDS, type Way } from './shop.ts';

export interface Pattern<Name extends string = string> {
  /** What each success adds to the popular item. */
  readonly change: number;
  /** How the item `order/…` of each success is named, if there is one. */
  readonly orders: 'by id' | 'by number' | 'none';
  readonly ways: Readonly<Record<Name, Way>>;
}

async function readAndSet(tx: Transaction, id: string, amount: number): Promise<void> {
  const item = await tx.get<{ n: number }>(DATA, { id });
  if (item === undefined || item.n + amount < 0) throw new Error('sold out');
  tx.update(DATA, { id }, { set: { n: item.n + amount } });
}

function takeByExpression(tx: Transaction, id: string): void {
  const expressions = {
    UpdateExpression: 'ADD n :by',
    ConditionExpression: 'n > :zero',
    ExpressionAttributeValues: { ':by': -1, ':zero': 0 },
  };
  tx.add({ Update: { TableName: DATA, Key: { id }, ...expressions } });
}

function withOrder(body: Body): Body {
  return async (tx, id, shop) => {
    await body(tx, id, shop);
    await tx.insert(DATA, { id: `order/${id}` });
  };
}

function withRateLimit(way: Way): Way {
  return async (shop, ids) => {
    await rateLimit(shop.holdfast, 'requests', { limit: 10, perMs: 3_600_000 }).tryTake(ids.join());
    return way(shop, ids);
  };
}

const payerOf = (id: string): string => `payer/${Number(id) % PAYERS}`;
const linesOf = (id: string): string[] =>
  Array.from({ length: 24 }, (_, line) => `line/${id}/${line}`);

const schema = z.object({ id: z.string(), n: z.int().min(0) });
const checked = typedTable(DATA, { schema }).keyedBy('id');

const sell = withOrder((tx) => readAndSet(tx, HOT, -1));

export const stock = {
  change: -1,
  orders: 'by id',
  ways: {
    transact: keyed(sell),
    add: keyed(withOrder((tx) => tx.update(DATA, { id: HOT }, { add: { n: -1 } }))),
    'checked add': keyed(withOrder((tx) => checked.update(tx, { id: HOT }, { add: { n: -1 } }))),
    'group commit': grouped(sell),
    'group commit in a service': collected(sell),
    'tx.add': keyed(withOrder((tx) => takeByExpression(tx, HOT))),
    // Leaves out the search for the last units.
    shards: keyed(
      withOrder((tx, _, { world }) =>
        readAndSet(tx, `${HOT}/${world.random.integer(0, SHARDS - 1)}`, -1),
      ),
    ),
    'by hand': byHand((id) => [add(HOT, -1), create(`order/${id}`)]),
    'batched by hand': batchedByHand(-1, (id) => [create(`order/${id}`)]),
  },
} satisfies Pattern;

const placeOrder: Body = async (tx, id, { numbers }) => {
  const [, number] = await Promise.all([readAndSet(tx, HOT, -1), tx.next(numbers)]);
  await tx.insert(DATA, { id: `order/${number}`, request: id });
};

export const order = {
  change: -1,
  orders: 'by number',
  ways: {
    transact: keyed(placeOrder),
    'group commit': collected(placeOrder),
    'by hand': byHand(
      (_, number) => [advance(NEXT, number), add(HOT, -1), create(`order/${number}`)],
      NEXT,
    ),
  },
} satisfies Pattern;

/** Every buyer wants another seat. The hand-written way has no rate limit. */
export const seat = {
  change: 0,
  orders: 'by id',
  ways: {
    transact: withRateLimit(
      keyed(async (tx, id) => {
        if (await tx.get(DATA, { id: `seat/${id}` })) throw new Error('the seat is sold');
        tx.put(DATA, { id: `seat/${id}`, order: id });
        tx.put(DATA, { id: `order/${id}`, seat: id });
      }),
    ),
    'by hand': byHand((id) => [create(`seat/${id}`), create(`order/${id}`)]),
  },
} satisfies Pattern;

/** The same with order numbers. */
export const numberedSeat = {
  change: 0,
  orders: 'by number',
  ways: {
    transact: withRateLimit(
      keyed(async (tx, id, { numbers }) => {
        const [sold, number] = await Promise.all([
          tx.get(DATA, { id: `seat/${id}` }),
          tx.next(numbers),
        ]);
        if (sold) throw new Error('the seat is sold');
        tx.put(DATA, { id: `seat/${id}`, order: number });
        tx.put(DATA, { id: `order/${number}`, seat: id });
      }),
    ),
    'by hand': byHand(
      (id, number) => [advance(NEXT, number), create(`seat/${id}`), create(`order/${number}`)],
      NEXT,
    ),
  },
} satisfies Pattern;

export const transfer = {
  change: 1,
  orders: 'none',
  ways: {
    transact: keyed((tx, id) =>
      Promise.all([readAndSet(tx, payerOf(id), -1), readAndSet(tx, HOT, 1)]),
    ),
    'by hand': byHand((id) => [add(payerOf(id), -1), add(HOT, 1)]),
  },
} satisfies Pattern;

export const price = {
  change: 0,
  orders: 'by id',
  ways: {
    transact: keyed(withOrder((tx) => tx.get(DATA, { id: HOT }))),
    // Not serializable: the price may change before the commit.
    async 'read outside'(shop, ids) {
      await shop.transactions.read([[DATA, { id: HOT }]]);
      return keyed(withOrder(() => undefined))(shop, ids);
    },
    'by hand': byHand((id, count) => [check(HOT, count), create(`order/${id}`)], HOT),
  },
} satisfies Pattern;

export const guard = {
  change: 0,
  orders: 'by id',
  ways: {
    async transact(shop, ids) {
      const hold = await shop.hold();
      return keyed(withOrder((tx) => tx.guard(hold)))(shop, ids);
    },
    'by hand': byHand((id) => [check(HOT, 0), create(`order/${id}`)]),
  },
} satisfies Pattern;

export const total = {
  change: 1,
  orders: 'none',
  ways: {
    transact: keyed((tx) => readAndSet(tx, HOT, 1)),
    'group commit': grouped((tx) => tx.update(DATA, { id: HOT }, { add: { n: 1 } })),
    'by hand': byHand(() => [add(HOT, 1)]),
    'batched by hand': batchedByHand(1, () => []),
  },
} satisfies Pattern;

export const puts = {
  change: 0,
  orders: 'by id',
  ways: {
    transact: keyed(withOrder((tx, id) => linesOf(id).map((line) => tx.put(DATA, { id: line })))),
    'by hand': byHand((id) => [`order/${id}`, ...linesOf(id)].map(create)),
  },
} satisfies Pattern;
