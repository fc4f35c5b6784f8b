import type { Holdfast } from 'holdfast';
import { consumeInTransaction, type SqsHandler } from 'holdfast/sqs';
import { type Transaction, transactions } from 'holdfast/transaction';

/** A message of the check. `run` is its FIFO group, and the id of the item that lists its steps. */
export interface Step {
  readonly run: string;
  readonly number: number;
  readonly isBad?: boolean;
}

export interface StepsItem {
  readonly numbers?: readonly number[];
  /** True once the handler has had a list of failures to return. */
  readonly hasReported?: boolean;
}

/** Returns a handler that lists each step in an item. A bad step fails until that has been reported. */
export function consumeSteps(holdfast: Holdfast, table: string): SqsHandler {
  const db = transactions(holdfast, { tables: { [table]: ['id'] } });
  const append = async (tx: Transaction, { run, number, isBad }: Step): Promise<void> => {
    const item = await tx.get<StepsItem>(table, { id: run });
    if (isBad && !item?.hasReported) throw new Error('this step of the check is meant to fail');
    tx.put(table, { ...item, id: run, numbers: [...(item?.numbers ?? []), number] });
  };
  const id = ({ run, number }: Step): string => `${run}/${number}`;
  const consume = consumeInTransaction(db, 'step', append, { id });
  return async (event) => {
    const response = await consume(event);
    const failed = new Set(response.batchItemFailures.map((each) => each.itemIdentifier));
    for (const { messageId, body } of event.Records) {
      const { run, isBad }: Step = JSON.parse(body);
      if (!isBad || !failed.has(messageId)) continue;
      const change = { set: { hasReported: true }, mustExist: false };
      await db.transact((tx) => tx.update(table, { id: run }, change));
    }
    return response;
  };
}
