import type { Row } from './rows.ts';

/** What one acquisition has seen of the other holders and waiters. That sets the size of its turn. */
export class Rivals {
  /** Most units that one holder or waiter has asked for. */
  mostUnits = 0;
  /** Longest time for which the responses have shown the same holder. */
  longestHoldMs = 0;
  #firstSeenMs = new Map<string, number>();

  observe({ holders, queue }: Row, nowMs: number): void {
    const before = this.#firstSeenMs;
    this.#firstSeenMs = new Map(holders.map(({ id }) => [id, before.get(id) ?? nowMs]));
    const oldestMs = Math.min(...this.#firstSeenMs.values());
    this.longestHoldMs = Math.max(this.longestHoldMs, nowMs - oldestMs);
    for (const { units } of [...holders, ...queue])
      this.mostUnits = Math.max(this.mostUnits, units);
  }
}
