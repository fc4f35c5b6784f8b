import type { Chain, Sender } from './chain.ts';
import { outcomeBefore, type RolloutState } from './rollout/rollout-machine.ts';
import { documentOf, type Version } from './rows.ts';

/** A version in the history of a document. */
export interface HistoryEntry {
  /** Number of the version. */
  readonly version: number;
  /** The value as it was published, before the schema. `undefined` if this version deleted it. */
  readonly value: unknown;
  /** Epoch milliseconds on the table's clock. */
  readonly publishedAt: number;
  /** Author of the version. */
  readonly by: string | undefined;
  /** Reason for the version. */
  readonly note: string | undefined;
  /** Number of the older version that this one published again, if it is a rollback. */
  readonly repeats: number | undefined;
  /** How far its staged rollout has come, or how that ended. Absent if it had none. */
  readonly rollout?: RolloutState;
}

/** Returns up to `limit` of the newest versions, newest first. */
export async function readHistory(
  chain: Chain,
  limit: number,
  sender: Sender,
): Promise<readonly HistoryEntry[]> {
  const head = await chain.freshHead(sender);
  const oldest = Math.max(1, head.version - limit + 1);
  const versions: Version[] = [];
  for await (const version of chain.published(oldest, head, { sender })) versions.push(version);
  const newest = await chain.rolloutOf(head.version, head, sender);
  const entries = versions.map((entry, index): HistoryEntry => {
    const { version, publishedAt, by, note, repeats } = entry;
    const rollout = version === head.version ? newest : outcomeBefore(versions[index + 1]);
    const value = documentOf(entry);
    return { version, value, publishedAt, by, note, repeats, ...(rollout && { rollout }) };
  });
  return entries.reverse();
}
