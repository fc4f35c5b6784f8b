import type { SharedHold } from '../hold/hold.ts';
import {
  type AcquireOptions,
  type EndOptions,
  Holdable,
  type HoldStatus,
  type LeaseOptions,
  type TryAcquireResult,
  type UsingOptions,
} from '../hold/holdable.ts';
import type { Holds } from '../hold/holds.ts';
import type { LocalQueue } from '../hold/local-queue.ts';
import { unitsOf } from '../hold/rows.ts';
import { checkName } from '../runtime/options.ts';
import { retryInTurn } from '../runtime/retry-turns.ts';
import { HoldfastError } from '../util/errors.ts';
import { checkKnown, checkWait, checkWhole, warnUnknown } from '../util/option-checks.ts';
import { type PermitHolder, permitHoldersOf } from './deprecated.ts';

const PERMITS_MAX = 1_000_000;
const KIND = 'semaphore';

/** Options of a {@link Semaphore}. */
export interface SemaphoreOptions {
  /**
   * Number of permits, from 1 to 1,000,000, for at most 64 holders at a time. All processes must
   * declare the same number, unless `resize()` has changed it.
   */
  readonly permits: number;
}

/** Number of permits to acquire. */
export interface PermitOptions {
  /** A whole number, up to the declared permits. @default 1 */
  readonly permits?: number | undefined;
}

/**
 * A named semaphore: processes share a fixed number of permits.
 *
 * Guarantees:
 * - No more permits are validly held than there are, as long as monotonic clocks are off by less
 *   than 500 parts per million.
 * - Waiting processes are served in order of arrival; beyond ten of them, nearly so. Those that
 *   want few permits do not overtake one that wants many.
 * - The permits of a dead process return after its lease.
 *
 * It does *not* fence. A holder that was paused past its lease continues next to its successor, and
 * their tokens say nothing about each other. The hold's `guard()` stops its writes.
 */
export class Semaphore {
  /** Name it was opened with. */
  readonly name: string;
  /** Number of permits declared here. {@link resize} may have changed the actual number. */
  readonly permits: number;
  readonly #holds: Holds;

  /** @internal */
  constructor(holds: Holds, name: string, options: SemaphoreOptions) {
    checkName(name);
    warnUnknown('semaphore()', options, ['permits']);
    checkWhole('permits', options?.permits, 1, PERMITS_MAX);
    this.name = name;
    this.permits = options.permits;
    this.#holds = holds;
  }

  /**
   * Acquires permits if enough are free and no one waits, and returns at once. Costs and errors are
   * those of `Lock.tryAcquire`.
   */
  async tryAcquire(
    options: PermitOptions & LeaseOptions = {},
  ): Promise<TryAcquireResult<SharedHold>> {
    checkKnown({ ...options }, ['permits', 'leaseMs']);
    const { permits, ...rest } = options;
    return this.#some(permits).tryAcquire(rest);
  }

  /**
   * Waits until the permits are acquired. Costs and errors are those of `Lock.acquire`. At
   * most 64 holds exist at a time; further callers wait, even if permits are free, and the process
   * emits a warning. `slots` has no such limit.
   */
  async acquire(options: PermitOptions & AcquireOptions = {}): Promise<SharedHold> {
    checkWait({ ...options }, 'permits', 'leaseMs');
    const { permits, ...rest } = options;
    return this.#some(permits).acquire(rest);
  }

  /** Acquires permits, runs `body`, and releases them. Errors are those of `Lock.using`. */
  async using<Result>(
    body: (hold: SharedHold) => Promise<Result> | Result,
    options: PermitOptions & UsingOptions = {},
  ): Promise<Result> {
    checkWait({ ...options }, 'permits', 'leaseMs', 'reentrant');
    const { permits, ...rest } = options;
    return this.#some(permits).using(body, rest);
  }

  /**
   * Returns the current holders and waiters. Costs one consistent read.
   *
   * @throws `store-unavailable` if the table does not respond for 5 seconds
   */
  async explain(): Promise<HoldStatus> {
    return this.#some().explain();
  }

  /**
   * Ends another process's hold. For operators: see `Lock.end`.
   *
   * @param id as shown by {@link explain}
   * @throws `store-unavailable` if the table does not respond for 5 seconds
   */
  async end(id: string, options: EndOptions = {}): Promise<void> {
    return this.#some().end(id, options);
  }

  /**
   * Changes the number of permits permanently and for all processes. They may declare the new
   * number, the original one, or one of the last 16.
   *
   * @throws `permits-held` if more permits are currently held, `invalid-argument`,
   *   `store-unavailable`
   */
  async resize(permits: number): Promise<void> {
    checkWhole('permits', permits, 1, PERMITS_MAX);
    const { runtime } = this.#holds;
    const title = `semaphore '${this.name}'`;
    const held = await retryInTurn(runtime, title, runtime.overdue, () => this.#resize(permits));
    if (held <= permits) return;
    const message = `${title}: ${held} permits are held, more than ${permits}`;
    throw new HoldfastError('permits-held', message);
  }

  /** Changes the size unless more permits are held. Returns the number of those. */
  async #resize(permits: number): Promise<number> {
    let held = 0;
    let firstRevision: number | undefined;
    const resize = () =>
      this.#holds.row({ kind: KIND, name: this.name }).amend((row) => {
        held = unitsOf(row.holders);
        const growth = permits - row.free - held;
        // Even the present size needs one write, or an earlier resize that arrives late undoes it.
        firstRevision ??= row.revision;
        const isDone = growth === 0 && row.revision !== firstRevision;
        return isDone || held > permits ? undefined : { event: 'resized', growth };
      });
    if ((await resize()) === undefined) {
      // The semaphore was never used, so create its row first.
      const first = await this.tryAcquire();
      if (first.acquired) await first.hold.release();
      await resize();
    }
    return held;
  }

  /** @deprecated Use {@link explain}. */
  async holders(): Promise<readonly PermitHolder[]> {
    return permitHoldersOf(await this.explain());
  }

  /** @internal */
  queue({ permits, ...lease }: PermitOptions & LeaseOptions): LocalQueue {
    return this.#some(permits).queue(lease);
  }

  #some(permits = 1): Holdable {
    checkWhole('permits', permits, 1, this.permits);
    return new Holdable(this.#holds, {
      kind: KIND,
      name: this.name,
      units: permits,
      limit: this.permits,
      canGrow: true,
    });
  }
}
