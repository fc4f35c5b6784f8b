import type { Interceptor } from '../../../lib/testing/index.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import type { Library } from '../../mutation/load.ts';
import { endingOf, keyOf, TransactionStage } from '../../support/features/transactions.ts';

export const key = { id: 'a' };

/** A shop whose requests take 10 ms. The item `a` has the value 1. */
export function open(library?: Library, atTable?: Interceptor) {
  const stage = new TransactionStage(library);
  stage.write({ ...keyOf('a'), value: { N: '1' } });
  const { holdfast, network } = stage.process('shop', { atTable });
  const shop = stage.library.transactions(holdfast, { tables: { items: ['id'] } });
  return { stage, shop, network, end: (work: Promise<unknown>) => stage.run(endingOf(work)) };
}

export async function increment(tx: Transaction): Promise<number> {
  const value = Number((await tx.get('items', key))?.value) + 1;
  tx.update('items', key, { set: { value } });
  return value;
}
