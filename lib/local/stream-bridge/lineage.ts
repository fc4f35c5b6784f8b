import type { Position, Shard } from './stream-source.ts';

/** Progress in a shard. */
export type ShardProgress =
  { readonly kind: 'reading'; readonly position: Position } | { readonly kind: 'finished' };

/**
 * Shards that can be started now. A child waits until its parent is finished. A parent that is no
 * longer in the stream has expired and counts as finished.
 */
export function startable(
  shards: readonly Shard[],
  progress: ReadonlyMap<string, ShardProgress>,
): readonly Shard[] {
  const known = new Set(shards.map(({ id }) => id));
  return shards.filter(({ id, parentId }) => {
    if (progress.has(id)) return false;
    if (parentId === undefined || !known.has(parentId)) return true;
    return progress.get(parentId)?.kind === 'finished';
  });
}

/**
 * Initial progress in a stream. For `latest`, shards with children count as finished, and the
 * others are read from their end. Shards that appear later are always read from their beginning,
 * so no record is missed.
 */
export function firstProgress(
  shards: readonly Shard[],
  startingPosition: 'trim-horizon' | 'latest',
): Map<string, ShardProgress> {
  if (startingPosition === 'trim-horizon') return new Map();
  const parents = new Set(shards.map(({ parentId }) => parentId));
  return new Map(
    shards.map(({ id }) => [
      id,
      parents.has(id)
        ? { kind: 'finished' }
        : { kind: 'reading', position: { kind: 'latest' } as const },
    ]),
  );
}
