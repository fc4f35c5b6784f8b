/** A function that makes one call for each key of a batch, all at once, under a lock. */
import { Holdfast } from 'holdfast';
import { once } from 'holdfast/once';
import { rateLimit } from 'holdfast/rate-limit';
import { claims } from 'holdfast/recipes';
import { transactions } from 'holdfast/transaction';

const holdfast = new Holdfast();
const mails = rateLimit(holdfast, 'mails', { limit: 10, perMs: 60_000 });
const shop = transactions(holdfast, { tables: { items: ['pk', 'sk'] } });

interface Options {
  readonly timeoutMs?: number | undefined;
}

/** Each call resolves with true if it has got what it asked for. */
const CALLS = {
  lock: (key, options) => holdfast.lock(key).using(async () => true, options),
  once: (key, options) => once(holdfast, key, () => true, options),
  claim: async (key) =>
    (await claims(holdfast, key).tryAcquire({ owner: 'job', leaseMs: 600_000 })).acquired,
  tryTake: async (key) => (await mails.tryTake(key)).allowed,
  take: (key, options) => mails.take(key, options).then(() => true),
  async transaction(pk) {
    await shop.transact(async (tx) => {
      const item = await tx.get('items', { pk, sk: 'item' });
      tx.put('items', { pk, sk: 'item', count: Number(item?.count ?? 0) + 1 });
    });
    return true;
  },
} satisfies Record<string, (key: string, options: Options) => Promise<boolean>>;

export interface Batch extends Options {
  readonly kind: keyof typeof CALLS;
  readonly keys: readonly string[];
  /** False to begin without the lock, and so without a connection or the table's time. */
  readonly isLocked: boolean;
}

export interface BatchResult {
  readonly failed: number;
  readonly isLockLost: boolean;
}

export const handler = holdfast.handler(async (batch: Batch): Promise<BatchResult> => {
  const { kind, keys, timeoutMs, isLocked } = batch;
  const hold = isLocked ? await holdfast.lock(`batch/${keys[0]}`).acquire() : undefined;
  const calls = keys.map((key) => CALLS[kind](key, { timeoutMs }).catch(() => false));
  const failed = (await Promise.all(calls)).filter((isServed) => !isServed).length;
  const isLockLost = hold?.signal.aborted ?? false;
  await hold?.release();
  return { failed, isLockLost };
});
