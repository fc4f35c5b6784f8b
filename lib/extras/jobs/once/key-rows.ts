import type { HeldRow } from '../../../core/hold/held-row.ts';
import type { Row } from '../../../core/hold/row/rows.ts';
import { holdsOf } from '../../../core/holdable/holds.ts';
import type { Reply, Resource } from '../../../core/request/client.ts';
import { NO_TIME, type Responded } from '../../../core/request/retry-loop.ts';
import type { RetryingClient } from '../../../core/request/retrying-client.ts';
import type { Runtime } from '../../../core/runtime/runtime.ts';
import type { ItemAddress } from '../../../core/table/engine.ts';
import { type RecordOptions, recordClient } from '../records.ts';
import { KIND } from './once-lock.ts';
import { putResult, type Result, resultOf } from './rows.ts';
import { titleOfKey } from './title.ts';

/** What a key's rows have shown. */
export interface KeyRecord {
  readonly lock: Row | undefined;
  readonly result: Result | undefined;
}

/**
 * The two rows of a key of `once`: the lock under which its function runs, and its result. Only this
 * class knows where a result is.
 */
export class KeyRows {
  readonly runtime: Runtime;
  readonly key: string;
  /** Names the key in messages. */
  readonly title: string;
  readonly #lock: Resource;
  readonly #result: ItemAddress;

  constructor(runtime: Runtime, key: string) {
    this.runtime = runtime;
    this.key = key;
    this.title = titleOfKey(key);
    this.#lock = { kind: KIND, name: key };
    this.#result = runtime.client.addressOf({ ...this.#lock, part: 'result' });
  }

  get lock(): HeldRow {
    return holdsOf(this.runtime).row(this.#lock);
  }

  /** Returns a client that repeats the requests for these rows. */
  retrying(options?: RecordOptions): RetryingClient {
    return recordClient(this.runtime, this.#lock, options);
  }

  /** Reads the result with one request, which isn't repeated. */
  async findResult(): Promise<Reply<Result>> {
    const { client } = this.runtime;
    const reply = await client.read(this.#result, true, resultOf);
    const isUsable = 'failure' in reply || client.time.isKnown;
    return isUsable ? reply : { kind: 'failed', failure: NO_TIME };
  }

  /** Reads the result for a caller that has taken the lock, even if it has lost that since. */
  readAfterTake(table: RetryingClient): Promise<Result | undefined> {
    return table.read(this.#result, resultOf);
  }

  /** Reads the result, and the lock without a dead holder. */
  async readLive(table: RetryingClient): Promise<KeyRecord> {
    const [result, { row: lock }] = await Promise.all([
      table.read(this.#result, resultOf),
      table.send(() => this.lock.readLive(true)),
    ]);
    return { lock, result };
  }

  /**
   * Reads the lock, lets `readRun` find out about its holder, and then reads the result. A run that
   * ends between those reads shows its result.
   */
  async readWithRun<Run>(
    table: RetryingClient,
    readRun: (lock: Row | undefined) => Promise<Run | undefined>,
  ): Promise<KeyRecord & { readonly run: Run | undefined }> {
    const { row: lock } = await table.send(() => this.lock.read(true));
    const run = await readRun(lock);
    return { lock, run, result: await table.read(this.#result, resultOf) };
  }

  /** True if the key has a row. The lock's stays for a week after any run. */
  async exists(table: RetryingClient): Promise<boolean> {
    const addresses = [this.runtime.client.addressOf(this.#lock), this.#result];
    const rows = await Promise.all(addresses.map((address) => table.read(address, () => true)));
    return rows.includes(true);
  }

  /** Stores a result in place of `seen`. The reply has the result afterward, if there is one. */
  write(
    table: RetryingClient,
    own: Result,
    seen: Result | undefined,
  ): Promise<Responded<Reply<Result>>> {
    const now = this.runtime.client.time.latest();
    return table.write(putResult(this.#result, own, seen, now), resultOf);
  }
}
