/** The ways to run a transaction's function with Holdfast. */
import type { Transaction } from '../../../lib/transaction/index.ts';
import { TIMEOUT_MS } from '../world.ts';
import { Declined, eachRecord, type Shop, type Way } from './shop.ts';

export type Body = (tx: Transaction, id: string, shop: Shop) => unknown;

/** A `transact` with a key for each record. */
export function keyed(body: Body): Way {
  return eachRecord((shop, id) => {
    const options = { key: id, fingerprint: { id }, timeoutMs: TIMEOUT_MS };
    return shop.transactions.transact((tx) => run(body, tx, id, shop), options);
  });
}

async function run(body: Body, tx: Transaction, id: string, shop: Shop): Promise<void> {
  await body(tx, id, shop);
  if (shop.isDeclined(id)) throw new Declined();
}
