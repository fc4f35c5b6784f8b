/** Shows the rows of a semaphore with shards as the one resource that programs know. */

import type { Row } from '../../../lib/core/hold/row/rows.ts';
import { SHARD } from '../../../lib/core/table/schema.ts';
import { parseLayout } from '../../../lib/locks/shards/layout.ts';
import { findShardNumber, mergeStatus } from '../../../lib/locks/shards/shard-set.ts';
import type { HeldResource } from './overview.ts';

/** Turns the key `shard#<number>#<kind>#<name>` into that of the shard's semaphore. */
export function withoutShard(kind: string, name: string): { kind: string; name: string } {
  const inner = `${kind}#` === SHARD ? /^\d+#([^#]*)#(.*)$/s.exec(name) : null;
  return { kind: inner?.[1] ?? kind, name: inner?.[2] ?? name };
}

/** Gives each semaphore with a layout the holders and waiters of its shards, and drops those. */
export function mergeShards(
  all: readonly { readonly view: HeldResource; readonly row: Row }[],
): HeldResource[] {
  const sharded = all.filter(({ row }) => parseLayout(row) !== undefined);
  const shards = new Map<string, HeldResource[]>(sharded.map(({ view }) => [view.name, []]));
  const others = all.filter(({ view }) => {
    const own = findShardNumber(view) === undefined ? undefined : shards.get(view.name);
    own?.push(view);
    return own === undefined;
  });
  return others.map(({ view, row }) => {
    const layout = parseLayout(row);
    if (!layout) return view;
    const own = shards.get(view.name) ?? [];
    const deadWaiters = own.flatMap((shard) => shard.deadWaiters ?? []);
    return { ...view, ...mergeStatus(layout, own), ...(deadWaiters.length > 0 && { deadWaiters }) };
  });
}
