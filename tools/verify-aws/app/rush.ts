/** A short rush on one item. It runs in Lambda, and again on `VirtualTable` for comparison. */
import assert from 'node:assert/strict';
import { type Holdfast, isHoldfastError } from '../../../lib/index.ts';
import {
  type Transaction,
  type Transactions,
  transactions,
} from '../../../lib/transaction/index.ts';

/** The buyers share one invocation, because a new account can run only 10 at once. */
export const BUYERS = 8;
/** No order begins after either limit, which bounds the price too. */
const LIMITS = { orders: 300, ms: 10_000 };
const TIMEOUT_MS = 15_000;
/** The largest batch of a FIFO queue. */
export const BATCH_SIZE = 10;
const READS = 11;
/**
 * Long, because a request that is sent again distorts the rate. But the one writer of batches must
 * not spend the whole rush waiting for one lost response.
 */
export const REQUEST_TIMEOUT_MS = { plain: 10_000, blind: 10_000, grouped: 5_000 } as const;

export interface RushPlace {
  /** One for each buyer, as if they were separate processes. */
  readonly instances: readonly Holdfast[];
  /** Has the partition key `id`. */
  readonly table: string;
  /** Names the item and the orders. Each rush needs a new id, or its orders are replays. */
  readonly id: string;
  readonly nowMs: () => number;
}

export interface Rush {
  readonly commits: number;
  /** Calls that ended after too many conflicts, or at their timeout. */
  readonly givenUp: number;
  readonly perSecond: number;
  /** Median time of a read before the rush. */
  readonly readMs: number;
}

export interface CountedRush extends Rush {
  /** Commit requests that were sent, including cancelled ones. */
  readonly requests: number;
  /** Processor time of the function, divided by the time that has passed. */
  readonly processors: number;
}

/** Commits some orders, given their keys, and returns the outcome of each. */
type Commit = (
  shop: Transactions,
  keys: readonly string[],
) => Promise<readonly PromiseSettledResult<unknown>[]>;

export const RUSHES = {
  /** Each transaction reads the item, and writes it. */
  plain: (place: RushPlace): Promise<Rush> =>
    rush(place, 1, (shop, [key = '']) =>
      Promise.allSettled([shop.transact((tx) => sell(tx, place), { key, timeoutMs: TIMEOUT_MS })]),
    ),
  /** Without a read nothing gets outdated, so only reservations limit the rate. */
  blind: (place: RushPlace): Promise<Rush> =>
    rush(place, 1, (shop, [key = '']) =>
      Promise.allSettled([
        shop.transact(async (tx) => count(tx, place), { key, timeoutMs: TIMEOUT_MS }),
      ]),
    ),
  /** One writer commits a batch at a time, as the consumer of a queue does. */
  grouped: (place: RushPlace): Promise<Rush> =>
    rush({ ...place, instances: place.instances.slice(0, 1) }, BATCH_SIZE, (shop, keys) => {
      const options = { key: (key: string) => key, timeoutMs: TIMEOUT_MS };
      return shop.transactAllSettled(keys, (tx) => sell(tx, place), options);
    }),
};

export type RushName = keyof typeof RUSHES;

function count(tx: Transaction, { table, id }: RushPlace): void {
  const addition = { UpdateExpression: 'ADD sold :one', ExpressionAttributeValues: { ':one': 1 } };
  tx.add({ Update: { TableName: table, Key: { id }, ...addition } });
}

async function sell(tx: Transaction, { table, id }: RushPlace): Promise<void> {
  const item = await tx.get(table, { id });
  tx.put(table, { id, sold: Number(item?.sold ?? 0) + 1 });
}

/** @throws if the item has missed a commit, or counted one twice */
async function rush(place: RushPlace, batchSize: number, commit: Commit): Promise<Rush> {
  const { instances, table, id, nowMs } = place;
  const shops = instances.map((each) => transactions(each, { tables: { [table]: ['id'] } }));
  let readMs = 0;
  // Every buyer reads, which opens its connection before the rush. Only the last buyer's time
  // counts, because the code is warm by then.
  for (const shop of shops) readMs = await timeRead(shop, place);

  const beganMs = nowMs();
  let begun = 0;
  let commits = 0;
  let lastCommitMs = beganMs;
  const buy = async (shop: Transactions) => {
    while (begun < LIMITS.orders && nowMs() - beganMs < LIMITS.ms) {
      const keys = Array.from({ length: batchSize }, (_, index) => `${id}/${begun + index}`);
      begun += batchSize;
      for (const result of await commit(shop, keys)) {
        if (result.status === 'fulfilled') {
          commits += 1;
          lastCommitMs = nowMs();
        } else if (!isCrowdedOut(result.reason)) {
          throw result.reason;
        }
      }
    }
  };
  await Promise.all(shops.map(buy));

  const [item] = (await shops[0]?.read([[table, { id }]])) ?? [];
  const sold = item?.sold ?? 0;
  assert.equal(sold, commits, `the item has counted ${sold} of ${commits} commits`);
  const perSecond = commits === 0 ? 0 : (1_000 * commits) / (lastCommitMs - beganMs);
  return { commits, givenUp: begun - commits, perSecond, readMs };
}

function isCrowdedOut(error: unknown): boolean {
  return (
    isHoldfastError(error, 'transaction-conflict') || isHoldfastError(error, 'transaction-timeout')
  );
}

async function timeRead(shop: Transactions, { table, id, nowMs }: RushPlace): Promise<number> {
  const timesMs: number[] = [];
  for (let read = 0; read < READS; read += 1) {
    const beganMs = nowMs();
    await shop.read([[table, { id }]]);
    timesMs.push(nowMs() - beganMs);
  }
  return timesMs.sort((one, other) => one - other)[Math.floor(READS / 2)] ?? 0;
}
