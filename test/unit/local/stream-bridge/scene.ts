import type { BridgeRecord } from '../../../../lib/local/index.ts';
import { ChangeFeed } from '../../../../lib/local/stream-bridge/change-feed.ts';
import type { StreamBridgeOptions } from '../../../../lib/local/stream-bridge/stream-bridge.ts';
import * as local from '../../../../lib/local/stream-bridge/stream-bridge.ts';
import type { ShardRead, StreamSource } from '../../../../lib/local/stream-bridge/stream-source.ts';
import { SeededRandom, VirtualClock } from '../../../../lib/testing/index.ts';

type Bridges = Pick<typeof local, 'StreamBridge'>;

/** Change of an item, as the handler received it. */
export interface Seen {
  readonly item: string;
  readonly version: number;
}

/** Shards are trimmed beyond this number of records. */
const FEED_RECORDS_MAX = 1_000;

/** A change feed in virtual time, and the changes that a bridge delivered to its handler. */
export class Scene {
  readonly clock = new VirtualClock();
  readonly feed = new ChangeFeed('table', this.clock, FEED_RECORDS_MAX);
  readonly seen: Seen[] = [];
  readonly batches: number[] = [];
  readonly checkpoints: NonNullable<StreamBridgeOptions['checkpoints']> = new Map();
  /** Runs after the handler recorded a batch, and decides what it throws or returns. */
  after: (batch: readonly Seen[], invocation: number) => unknown = () => undefined;
  readonly #versions = new Map<string, number>();
  readonly #library: Bridges;

  constructor(library: Bridges = local) {
    this.#library = library;
  }

  /** Writes the next version of each of these items. */
  write(...items: readonly string[]): void {
    for (const item of items) {
      const version = (this.#versions.get(item) ?? 0) + 1;
      this.#versions.set(item, version);
      const image = (number: number) => ({ version: { N: `${number}` } });
      this.feed.append({
        keys: { pk: { S: item }, sk: { S: 'row' } },
        before: version === 1 ? undefined : image(version - 1),
        after: image(version),
      });
    }
  }

  bridge(options: Partial<StreamBridgeOptions> = {}) {
    return new this.#library.StreamBridge({
      source: this.feed,
      clock: this.clock,
      random: new SeededRandom(1),
      checkpoints: this.checkpoints,
      invoke: async ({ Records }) => {
        const batch = Records.map(seenOf);
        this.seen.push(...batch);
        this.batches.push(batch.length);
        return this.after(batch, this.batches.length);
      },
      ...options,
    });
  }

  /** Runs a bridge until everything written so far is settled. */
  async settle(options: Partial<StreamBridgeOptions> = {}) {
    const bridge = this.bridge(options);
    await this.clock.run(bridge.settled());
    await this.clock.run(bridge.stop());
    return bridge.counts;
  }

  /** Last written version of an item, 0 if there is none. */
  lastOf(item: string): number {
    return this.#versions.get(item) ?? 0;
  }

  /** Versions of an item that the handler received, in order. */
  versionsOf(item: string): number[] {
    return this.seen.filter((seen) => seen.item === item).map(({ version }) => version);
  }
}

export function seenOf({ dynamodb }: BridgeRecord): Seen {
  return {
    item: String(dynamodb.Keys.pk?.S),
    version: Number(dynamodb.NewImage?.version?.N),
  };
}

/** The items `item-0`, `item-1`, … */
export function items(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `item-${index}`);
}

/** Wraps a source so that `change` can replace the result of each read, by its number. */
export function withReads(
  source: StreamSource,
  change: (read: ShardRead, number: number) => ShardRead,
): StreamSource {
  let number = 0;
  return {
    arn: source.arn,
    shards: () => source.shards(),
    open: (shardId, position) => source.open(shardId, position),
    read: async (iterator, limit) => {
      number += 1;
      return change(await source.read(iterator, limit), number);
    },
  };
}
