import type { Hold } from '../hold/hold.ts';
import type { Callback } from '../scope/callback.ts';
import type { Arrival } from './turn.ts';

/** A call that waits for a hold. */
export interface Caller<Made extends Hold> extends Arrival {
  /** The function under a hold that has made this call, if any. */
  readonly callback: Callback<Hold> | undefined;
  /** Holds of this row that the enclosing functions have. Those may be awaiting this caller. */
  readonly own: readonly Hold[];
  isOvertaking?: boolean;
  readonly timeOut: () => void;
  readonly granted: (hold: Made) => void;
  readonly failed: (error: unknown) => void;
}

/**
 * The waiting callers of one `LocalQueue`, in the order in which they are served. A caller is in
 * one of these states:
 *
 * - Queued. The first gets the next grant, from the table or from a local holder.
 * - Overdue: its timeout has passed, but an attempt may still find the units free. It times out
 *   once the callers {@link mustWait}.
 * - Overtaking: a nested caller tries to take ahead of the row's queue, and stays queued.
 * - Gone: it has a hold, its call has stopped, or the acquisition has failed, which fails all.
 */
export class Callers<Made extends Hold> {
  /** Callers that a deadlock has moved to the front. They are also in `#all`. */
  readonly #preferred = new Set<Caller<Made>>();
  readonly #all = new Set<Caller<Made>>();
  readonly #overdue = new Set<Caller<Made>>();
  readonly #nested = new Set<Caller<Made>>();
  #mustWait = false;
  #arrivals = 0;

  get size(): number {
    return this.#all.size;
  }

  get first(): Caller<Made> | undefined {
    return this.#preferred.values().next().value ?? this.#all.values().next().value;
  }

  /** Number of callers that have ever asked. */
  get arrivals(): number {
    return this.#arrivals;
  }

  /** Callers that already hold units of the row, as for a read lock inside a read lock. */
  get nested(): ReadonlySet<Caller<Made>> {
    return this.#nested;
  }

  /** True if the callers wait for others or for an outage, and not only for a first attempt. */
  get mustWait(): boolean {
    return this.#mustWait;
  }

  has(caller: Caller<Made>): boolean {
    return this.#all.has(caller);
  }

  add(caller: Caller<Made>): void {
    this.#arrivals += 1;
    this.#all.add(caller);
    if (caller.own.length > 0) this.#nested.add(caller);
  }

  delete(caller: Caller<Made>): void {
    for (const set of [this.#all, this.#preferred, this.#overdue, this.#nested]) set.delete(caller);
    if (this.#all.size === 0) this.#mustWait = false;
  }

  moveToFront(caller: Caller<Made>): void {
    this.#preferred.add(caller);
  }

  /**
   * Notes that a caller's time is up. That doesn't cut the first attempt short, so even the shortest
   * timeout gets a free lock.
   */
  expire(caller: Caller<Made>): void {
    if (this.#all.has(caller)) this.#overdue.add(caller);
    if (this.#mustWait) caller.timeOut();
  }

  /** Notes that a new attempt may find the units free. */
  beginAttempt(): void {
    this.#mustWait = false;
  }

  /** Notes that the callers have to wait for others, and fails those whose time is up. */
  beginWait(): void {
    this.#mustWait = true;
    for (const caller of [...this.#overdue]) caller.timeOut();
  }

  failAll(error: unknown): void {
    for (const caller of [...this.#all]) caller.failed(error);
  }
}
