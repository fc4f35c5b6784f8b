import { type Row, rowOf } from '../../core/hold/row/rows.ts';
import type { Holds } from '../../core/holdable/holds.ts';
import type { Reply } from '../../core/request/client.ts';
import type { RetryingOptions } from '../../core/request/retrying-client.ts';
import { SharedCalls } from '../../core/runtime/shared-calls.ts';
import { IdleCache } from '../../core/util/idle-cache.ts';
import { checkLayout, declareLayout, type Layout, permitsOfShard } from './layout.ts';
import { ShardPoller } from './shard-poller.ts';
import { ShardSet } from './shard-set.ts';

const IDLE_MAX = 1_000;

/** What the callers of one instance share about a sharded semaphore. */
export class LocalShards {
  readonly rows: ShardSet;
  readonly poller: ShardPoller;
  readonly #declarations: SharedCalls<Reply<Row>>;
  /** Permits of each shard that callers here are asking for. */
  readonly #wanted = new Map<number, number>();
  #isDeclared = false;

  /** Call it anew for each use, because idle ones are forgotten. */
  static of(holds: Holds, name: string, layout: Layout): LocalShards {
    const all = holds.runtime.cached(
      'shards',
      () => new IdleCache<LocalShards>(IDLE_MAX, ({ isIdle }) => isIdle),
    );
    const key = JSON.stringify([name, layout.permits, layout.shards]);
    return all.getOrInsertComputed(key, () => new LocalShards(new ShardSet(holds, name, layout)));
  }

  private constructor(rows: ShardSet) {
    this.rows = rows;
    this.poller = new ShardPoller(rows);
    this.#declarations = new SharedCalls(rows.holds.runtime, rows.title);
  }

  get isIdle(): boolean {
    return this.#wanted.size === 0;
  }

  /**
   * Makes sure that the table has this layout. Must precede every take from a shard.
   *
   * @throws `count-mismatch`, and the table's errors
   */
  async declare(options: RetryingOptions = {}): Promise<void> {
    if (this.#isDeclared) return;
    const { holds, title, layout } = this.rows;
    const caller = { signal: options.signal, joinsLate: true };
    const attempt = () => this.#declarations.share(caller, () => this.#readOrCreate());
    const { row } = await holds.runtime.retrying(title, options).send(attempt);
    checkLayout(title, row as Row, layout);
    this.#isDeclared = true;
  }

  async #readOrCreate(): Promise<Reply<Row>> {
    const { holds, name, layout } = this.rows;
    const { client } = holds;
    const address = client.addressOf({ kind: 'semaphore', name });
    const read = await client.read(address, true, rowOf);
    if ('failure' in read || read.row !== undefined) return read;
    return client.write(declareLayout(address, layout, client.time.latest()), rowOf);
  }

  /** Returns the permits of a shard that no caller here is asking for. Negative if they queue. */
  countUnwanted(shard: number): number {
    return permitsOfShard(this.rows.layout, shard) - (this.#wanted.get(shard) ?? 0);
  }

  /** Counts permits as wanted while a request for them runs, so that other callers go elsewhere. */
  async want<Result>(shard: number, units: number, ask: () => Promise<Result>): Promise<Result> {
    this.#addWanted(shard, units);
    try {
      return await ask();
    } finally {
      this.#addWanted(shard, -units);
    }
  }

  #addWanted(shard: number, units: number): void {
    const wanted = (this.#wanted.get(shard) ?? 0) + units;
    if (wanted === 0) this.#wanted.delete(shard);
    else this.#wanted.set(shard, wanted);
  }
}
