import { AsyncLocalStorage } from 'node:async_hooks';
import { sharedByCopies } from '../util/copies.ts';

/** The innermost callback that the running code was called from. */
const CURRENT = sharedByCopies('callback', () => new AsyncLocalStorage<Callback<unknown>>());

/**
 * A function that runs under holds, such as that of `using`: work that the library can see. It is
 * under way until it has settled, and so have the reentrant calls that it has made, and the
 * transactions and the functions of `once` that it has started.
 */
export class Callback<Held> {
  readonly holds: readonly Held[];
  /** Resolves when it is no longer under way. */
  readonly ended: Promise<void>;
  /** Longest time for which such work is awaited after it has settled. */
  patienceMs = 0;
  /**
   * Not private, because it may be that of another copy of the package. Skips those that have ended,
   * or a loop whose rounds start each other would keep all of them in memory.
   */
  readonly outer: Callback<Held> | undefined = Callback.around<Held>()[0];
  /** The newest reentrant call of each hold, while it is under way. */
  readonly #newest = new Map<Held, Callback<Held>>();
  /** Counts the function itself, and the work that keeps it under way. */
  #pending = 1;
  #hasSettled = false;
  #onEnd: (() => void)[] = [];

  constructor(holds: readonly Held[]) {
    this.holds = holds;
    this.ended = new Promise((resolve) => this.#onEnd.push(resolve));
  }

  /** Returns the callbacks under way that the running code was called from, innermost first. */
  static around<Held>(): readonly Callback<Held>[] {
    const around: Callback<Held>[] = [];
    for (let each = CURRENT.getStore() as Callback<Held> | undefined; each; each = each.outer) {
      if (each.isUnderWay) around.push(each);
    }
    return around;
  }

  /**
   * Keeps the callbacks around the running code under way until `work` has settled. A race, a
   * throwing sibling or a signal can end a callback's function before the calls that it has made.
   */
  static extendUntil(work: Promise<unknown>, patienceMs: number): void {
    for (const callback of Callback.around()) callback.extend(work, patienceMs);
  }

  get isUnderWay(): boolean {
    return this.#pending > 0;
  }

  /** Calls the function. Call either this or {@link skip}, once. */
  async run<Result>(body: () => Promise<Result> | Result): Promise<Result> {
    try {
      return await CURRENT.run(this, body);
    } finally {
      this.#hasSettled = true;
      this.skip();
    }
  }

  skip(): void {
    this.#pending -= 1;
    if (this.#pending === 0) for (const tell of this.#onEnd.splice(0)) tell();
  }

  extend(work: Promise<unknown>, patienceMs: number): void {
    // Otherwise a worker that was started here would keep it under way with call after call.
    if (this.#hasSettled) return;
    this.patienceMs = patienceMs;
    this.#pending += 1;
    const end = () => this.skip();
    work.then(end, end);
  }

  /** Registers a reentrant call. `earlier` is the one before it, if that is still under way. */
  reenter(hold: Held): { inner: Callback<Held>; earlier: Callback<Held> | undefined } {
    const inner = new Callback([hold]);
    const earlier = this.#newest.get(hold);
    this.#newest.set(hold, inner);
    this.#pending += 1;
    inner.#onEnd.push(() => {
      if (this.#newest.get(hold) === inner) this.#newest.delete(hold);
      this.skip();
    });
    return { inner, earlier };
  }
}
