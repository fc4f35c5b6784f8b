/** The consumers under test, and the loop with which an earlier release serves the same queue. */
import type { SqsHandler, SqsRecord } from '../../../../../lib/integrations/sqs/index.ts';
import type { VirtualEnvironment } from '../../../../../lib/testing/virtual-function.ts';
import type { Transaction } from '../../../../../lib/transaction/index.ts';
import { loadRelease, once, transactions } from '../../releases.ts';
import type { Order } from './queue.ts';

export const TABLES = { orders: ['id'] } as const;
export const KINDS = ['once', 'once-and-commit', 'transaction'] as const;
export type Kind = (typeof KINDS)[number];

/** A machine of the simulator can hibernate for longer than a key lasts by default. */
const keepMs = Infinity;

export interface Steps {
  /** Work outside the table. */
  work(order: Order): Promise<void>;
  /** The callback of a transaction. */
  write(tx: Transaction, order: Order): Promise<void>;
}

export function createConsumer(
  kind: Kind,
  { holdfast }: VirtualEnvironment,
  steps: Steps,
): SqsHandler {
  const { consumeOnce, consumeInTransaction } = loadRelease('current');
  const db = transactions(holdfast, { tables: TABLES });
  if (kind === 'transaction') return consumeInTransaction(db, 'bill', steps.write, { keepMs });
  const options = kind === 'once' ? {} : { transactions: db, commit: steps.write };
  return consumeOnce(holdfast, 'bill', steps.work, { ...options, keepMs });
}

/** Uses the same keys and fingerprints, and fails its whole batch at the first error. */
export function createLoop(kind: Kind, { holdfast }: VirtualEnvironment, steps: Steps): SqsHandler {
  const db = transactions(holdfast, { tables: TABLES });
  const handle = async ({ body }: Pick<SqsRecord, 'body'>): Promise<unknown> => {
    const read = (): Order => JSON.parse(body);
    if (read().id === undefined) throw new Error('the order has no id');
    const [key, fingerprint] = [`bill/${read().id}`, read()];
    const commit = (key: string) =>
      db.transact((tx) => steps.write(tx, read()), { key, fingerprint, keepMs });
    if (kind === 'transaction') return commit(key);
    const work = async () => {
      await steps.work(read());
      if (kind === 'once-and-commit') await commit(`/commit/${key}`);
    };
    return once(holdfast, key, work, { fingerprint, keepMs, ignoreResult: true });
  };
  return async ({ Records }) => {
    for (const record of Records) await handle(record);
    return { batchItemFailures: [] };
  };
}
