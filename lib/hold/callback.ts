import { AsyncLocalStorage } from 'node:async_hooks';
import { sharedByCopies } from '../util/copies.ts';

/** The innermost callback that the running code was called from. */
const CURRENT = sharedByCopies('callback', () => new AsyncLocalStorage<object>());

/**
 * A function that runs under holds, such as that of `using`: work that the library can see. It is
 * under way until it has settled, and so have the calls with functions of their own that it has
 * made: a race, a throwing sibling or a signal can end it before them.
 *
 * Members that others use aren't private, because they may be of another copy of the package.
 */
export class Callback<Held> {
  readonly holds: readonly Held[];
  /** Resolves when it is no longer under way. */
  readonly ended: Promise<void>;
  /** Longest time for which its calls are awaited after it has settled. */
  patienceMs = 0;
  hasSettled = false;
  /** True if the program's function has thrown, even if the library has caught that. */
  hasThrown = false;
  /** Set for a call that may be meant to go on after a callback around it has returned. */
  onLeftBehind: ((outer: Callback<Held>) => void) | undefined;
  outer: Callback<Held> | undefined = Callback.around<Held>()[0];
  /** The newest reentrant call of each hold, while it is under way. */
  readonly #newest = new Map<Held, Callback<Held>>();
  /** The other calls that keep it under way. */
  readonly #calls = new Set<Callback<Held>>();
  /** Counts the function itself, and the work that keeps it under way. */
  #pending = 1;
  #isCall = false;
  readonly #onEnd = new Set<() => void>();

  constructor(holds: readonly Held[]) {
    this.holds = holds;
    this.ended = new Promise((resolve) => this.#onEnd.add(resolve));
  }

  /** Returns the callbacks under way that the running code was called from, innermost first. */
  static around<Held>(): readonly Callback<Held>[] {
    const around: Callback<Held>[] = [];
    for (let each = CURRENT.getStore() as Callback<Held> | undefined; each; each = each.outer) {
      // Otherwise a loop whose rounds start each other would keep all of them in memory.
      while (each.outer?.isUnderWay === false) each.outer = each.outer.outer;
      if (each.isUnderWay) around.push(each);
    }
    return around;
  }

  /**
   * Runs a call that has a function, and keeps the callbacks around it under way until its end. No
   * handler's return takes its wait for forgotten.
   *
   * @param isExempt true for a hold whose callback need not wait
   */
  static nest<Held, Result>(
    patienceMs: number,
    run: (call: Callback<Held>) => Promise<Result>,
    isExempt: (hold: Held) => boolean = () => false,
  ): Promise<Result> {
    const call = new Callback<Held>([]);
    call.#isCall = true;
    for (const outer of Callback.around<Held>()) {
      if (!outer.holds.some(isExempt)) outer.waitFor(call, patienceMs);
    }
    return call.run(() => run(call));
  }

  /** Call it where the library catches the error of a program's function. */
  static noteThrow(): void {
    const [innermost] = Callback.around();
    if (innermost !== undefined) innermost.hasThrown = true;
  }

  get isUnderWay(): boolean {
    return this.#pending > 0;
  }

  /** Calls the function. Call either this or {@link skip}, once. */
  async run<Result>(body: () => Promise<Result> | Result): Promise<Result> {
    try {
      const result = await CURRENT.run(this, body);
      if (!this.hasThrown) for (const call of this.#calls) call.onLeftBehind?.(this);
      return result;
    } finally {
      this.hasSettled = true;
      this.skip();
    }
  }

  skip(): void {
    this.#pending -= 1;
    if (this.#pending > 0) return;
    for (const tell of this.#onEnd) tell();
    this.#onEnd.clear();
  }

  onEnd(tell: () => void): void {
    this.#onEnd.add(tell);
  }

  /** Keeps a call under way for work that can outlive it. */
  extendUntil(work: Promise<unknown>): void {
    this.#pending += 1;
    const end = () => this.skip();
    work.then(end, end);
  }

  waitFor(call: Callback<Held>, patienceMs: number): void {
    // Otherwise a worker that was started here would keep it under way with call after call.
    if (this.hasSettled || this.#isCall) return;
    this.patienceMs = patienceMs;
    this.#pending += 1;
    this.#calls.add(call);
    call.onEnd(() => this.letGo(call));
  }

  /** Stops waiting for a call. Returns false if it didn't wait for it. */
  letGo(call: Callback<Held>): boolean {
    const isAwaited = this.#calls.delete(call);
    if (isAwaited) this.skip();
    return isAwaited;
  }

  /** Registers a reentrant call. `earlier` is the one before it, if that is still under way. */
  reenter(hold: Held): { inner: Callback<Held>; earlier: Callback<Held> | undefined } {
    const inner = new Callback([hold]);
    const earlier = this.#newest.get(hold);
    this.#newest.set(hold, inner);
    this.#pending += 1;
    inner.onEnd(() => {
      if (this.#newest.get(hold) === inner) this.#newest.delete(hold);
      this.skip();
    });
    return { inner, earlier };
  }
}
