import { CacheRow } from '../../core/watch/cache-row.ts';
import { fromJson, isAfter, type Snapshot, survivesJson } from '../snapshot.ts';
import type { GroupStore } from '../store.ts';
import { SNAPSHOT_AGE_MAX_MS } from './snapshot-cache.ts';

/** With fewer members, a query costs little more than reading the copy. */
export const SHARED_REFRESH_MIN = 24;

/**
 * Lets the followers of a medium group share the query that they repeat each minute when nothing
 * has changed. Unlike in a large group, nobody waits for another's query, and changes are read from
 * the group itself, so they arrive no later.
 */
export class SharedRefresh {
  readonly #store: GroupStore;
  readonly #row: CacheRow<Snapshot>;

  constructor(store: GroupStore) {
    this.#store = store;
    this.#row = new CacheRow(store.runtime, 'members-refresh', [store.head]);
  }

  /**
   * Returns a recent snapshot that has `revision` and is newer than `known`.
   *
   * @throws as {@link GroupStore.memberRows}
   */
  async load(revision: number, known: Snapshot, signal: AbortSignal): Promise<Snapshot> {
    const reply = await this.#row.read(false);
    const copy = 'failure' in reply ? undefined : reply.row?.content;
    const now = this.#store.runtime.client.time.known();
    if (copy !== undefined && now !== undefined) {
      const isRecent = now.latest - copy.stamp.from <= SNAPSHOT_AGE_MAX_MS;
      if (isRecent && copy.stamp.revision === revision && isAfter(copy.stamp, known)) {
        return { ...copy, members: copy.members.map(fromJson) };
      }
    }
    const { snapshot } = await this.#store.snapshot(revision, { signal });
    const { stamp, members, expired } = snapshot;
    if (survivesJson(snapshot)) void this.#row.write({ stamp, members, expired });
    return snapshot;
  }
}
