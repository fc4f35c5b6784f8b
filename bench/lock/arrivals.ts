import { isDeepStrictEqual } from 'node:util';
import { rowOf } from '../../lib/core/hold/row/rows.ts';
import type { WriteResult } from '../../lib/core/table/engine.ts';

/**
 * Checks that waiters are served in order of arrival, using only the table's responses: each waiter
 * sees who is ahead of it when it joins, and all of those must be granted the lock first.
 */
export class Arrivals {
  readonly #joined: { readonly id: string; readonly before: readonly string[] }[] = [];
  readonly #tokens = new Map<string, number>();

  note(result: WriteResult): void {
    if (result.kind !== 'applied' || result.item?.free === undefined) return;
    const { holders, queue } = rowOf(result.item);
    for (const { id, token } of holders) this.#tokens.set(id, token);
    const ids = queue.map(({ id }) => id);
    if (!isDeepStrictEqual(result.item.event, { S: 'joined' })) return;
    this.#joined.push({ id: ids.at(-1) ?? '', before: ids.slice(0, -1) });
  }

  /** Number of waiters that were overtaken by a later one. */
  get overtaken(): number {
    return this.#joined.reduce((count, { id, before }) => {
      const token = this.#tokens.get(id) ?? Number.POSITIVE_INFINITY;
      return count + before.filter((other) => (this.#tokens.get(other) ?? token) > token).length;
    }, 0);
  }
}
