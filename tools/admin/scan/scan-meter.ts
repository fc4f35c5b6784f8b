import type { Runtime } from '../../../lib/core/runtime/runtime.ts';
import { readTableBytes } from '../../../lib/core/table/dynamo/scan.ts';
import { priceOfUnits } from '../../../lib/core/table/prices.ts';
import type { ScanProgress } from './overview.ts';
import type { ScannedPage } from './scan-pages.ts';

const MEGABYTE = 2 ** 20;
/** A consistent read costs one unit for 4 KB. */
const DOLLARS_PER_MEGABYTE = priceOfUnits({ writes: 0, reads: MEGABYTE / 4_096 });
/** A scan is long from this size, or after this time without its longest wait. */
const LONG = { megabytes: 100, ms: 10_000 };

/** Counts the pages of a scan, and estimates the rest from the size of the table. */
export class ScanMeter implements Disposable {
  readonly #runtime: Runtime;
  readonly #beganMs: number;
  readonly #ending = new AbortController();
  #megabytes = 0;
  #rows = 0;
  #tableMegabytes = 0;
  #lastPageMs = 0;
  /** A short outage makes one page late, and says nothing about the next scan. */
  #longestWaitMs = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#beganMs = runtime.client.clock.monotonicMs();
  }

  count({ items }: ScannedPage): ScanProgress {
    // Not awaited: the scan goes on without an estimate, also if the permission is missing.
    if (this.#megabytes === 0) void this.#readSize();
    this.#megabytes += 1;
    this.#rows += items.length;
    const megabytes = this.#megabytes;
    const total = Math.max(megabytes, this.#tableMegabytes);
    const tookMs = this.#runtime.client.clock.monotonicMs() - this.#beganMs;
    this.#longestWaitMs = Math.max(this.#longestWaitMs, tookMs - this.#lastPageMs);
    this.#lastPageMs = tookMs;
    const expected = { megabytes: total, leftMs: (tookMs * (total - megabytes)) / megabytes };
    return {
      megabytes,
      rows: this.#rows,
      dollars: total * DOLLARS_PER_MEGABYTE,
      expected: total > megabytes ? expected : undefined,
      isLong: total >= LONG.megabytes || tookMs - this.#longestWaitMs >= LONG.ms,
    };
  }

  [Symbol.dispose](): void {
    this.#ending.abort();
  }

  async #readSize(): Promise<void> {
    const { connection, client } = this.#runtime;
    const { signal } = this.#ending;
    const bytes = connection && (await readTableBytes(connection, client.table, signal));
    this.#tableMegabytes = Math.ceil((bytes ?? 0) / MEGABYTE);
  }
}
