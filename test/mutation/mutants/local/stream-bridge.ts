import type { Mutant } from '../../mutant.ts';

export const LOCAL_STREAM_BRIDGE_MUTANTS = [
  {
    name: 'failed-batch-last',
    realBug: 'a failed batch is retried after later changes of the same items',
    file: 'lib/local/stream-bridge/delivery.ts',
    find: 'waiting.unshift(...again);',
    replace: 'waiting.push(...again);',
  },
  {
    name: 'child-beside-parent',
    realBug: 'all shards are read at once, so children overtake their parents',
    file: 'lib/local/stream-bridge/lineage.ts',
    find: "return progress.get(parentId)?.kind === 'finished';",
    replace: 'return true;',
  },
  {
    name: 'checkpoint-beyond-handled',
    realBug: 'the checkpoint moves before the function has succeeded, and records are lost',
    file: 'lib/local/stream-bridge/settled.ts',
    find: 'if (next === undefined || this.#open.has(next)) break;',
    replace: 'if (next === undefined) break;',
  },
  {
    name: 'local-event-ids-counted',
    realBug: 'records of two local tables have the same id, so a handler skips one as a duplicate',
    file: 'lib/local/stream-bridge/change-feed.ts',
    find: 'systemRandom.id()',
    replace: 'shard.records.length',
  },
  {
    name: 'local-feed-of-any-size',
    realBug: 'the change feed keeps large records until the process runs out of memory',
    file: 'lib/local/stream-bridge/change-feed.ts',
    find: ' || shard.bytes > BYTES_MAX',
    replace: '',
  },
] as const satisfies readonly Mutant[];
