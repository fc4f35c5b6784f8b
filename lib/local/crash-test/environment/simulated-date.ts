import { runInNewContext } from 'node:vm';
import type { SharedNumber } from './thread.ts';

/** The `Date.now` of a context of its own, which a test runner's fake timers don't reach. */
let realNow: (() => number) | undefined;

function createSharedNumber(): SharedNumber {
  const memory = new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT);
  return new Float64Array(memory) as Float64Array & SharedNumber;
}

/** The date of a run's threads, and of the table's responses to them. It can jump forward. */
export class SimulatedDate {
  /** The sum of the jumps so far. */
  readonly aheadMs = createSharedNumber();

  nowMs(): number {
    realNow ??= runInNewContext('Date.now') as () => number;
    return realNow() + this.aheadMs[0];
  }

  jump(durationMs: number): void {
    this.aheadMs[0] += durationMs;
  }
}
