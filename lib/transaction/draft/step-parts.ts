import type { StepHost } from '../../core/runtime/joining.ts';
import type { MarshallOptions } from '../../core/table/dynamo/client.ts';
import type { PendingCalls } from '../misuse/pending-calls.ts';
import type { Releases } from '../releases.ts';
import type { Tables } from '../tables.ts';
import type { TransactionDraft } from './draft.ts';

/** What the steps of one run of a transaction's function work with. */
export interface StepParts extends StepHost {
  readonly tables: Tables;
  readonly calls: PendingCalls;
  readonly releases: Releases;
  readonly draft: TransactionDraft;
  readonly marshalling: MarshallOptions | undefined;
  /** Lets inserts assume that the item does not exist. Saves a read, or costs another attempt. */
  readonly assumesAbsence: boolean;
}
