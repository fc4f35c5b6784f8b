import type { TransactionRuntime } from '../send/runtime.ts';
import type { Marker } from './marker.ts';

/**
 * Runs a call with a key beside the other calls of this process with that key. Once one of them has
 * a commit, the others read their marker again before their next attempt.
 *
 * Clients repeat slow requests. If each copy had to get its turn on a busy item, only to be refused
 * by the marker, the copies would keep the item busy for good. No copy waits for another, whose
 * function may hang.
 */
export async function besideCopies<Commit>(
  runtime: TransactionRuntime,
  key: string,
  marker: Marker,
  commit: () => Promise<Commit>,
): Promise<Commit> {
  const open = runtime.shared('open keys of transactions', () => new Map<string, Set<Marker>>());
  const copies = open.getOrInsert(key, new Set()).add(marker);
  try {
    const committed = await commit();
    for (const copy of copies) copy.noteOutdated();
    return committed;
  } finally {
    copies.delete(marker);
    if (copies.size === 0) open.delete(key);
  }
}
