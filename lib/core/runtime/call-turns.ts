import { SILENCE } from '../request/retry-loop.ts';
import type { Failure } from '../table/engine.ts';
import { errorOf, failureOf } from '../table/failure.ts';
import { raceAbort } from '../util/abort.ts';
import { isHoldfastError } from '../util/errors.ts';
import { Fifo } from '../util/fifo.ts';
import type { Runtime } from './runtime.ts';

export interface Caller {
  /** Ends this caller's wait, with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** A caller of {@link CallTurns.queue}. */
interface Queuer extends Caller {
  /** Ends only the wait for the turn. @default `signal` */
  readonly waitSignal?: AbortSignal | undefined;
  /** Outage that it would give up on. If a turn ahead has sat through one, it doesn't again. */
  readonly outageMaxMs?: number | undefined;
}

/** A turn that ended because its retries were used up. Times are on the monotonic clock. */
interface Outage {
  readonly fromMs: number;
  readonly toMs: number;
  readonly failure: Failure;
}

/** The calls of one instance for one resource, which take turns. Each waits with its own limits. */
export class CallTurns {
  protected readonly runtime: Runtime;
  readonly #name: string;
  /** Starts the turns that wait, in order of arrival. */
  readonly #waiting = new Fifo<() => void>();
  #freeTurns: number;
  #outage: Outage | undefined;

  /**
   * @param name for error messages, such as `config 'limits'`
   * @param concurrency number of turns that may run at once
   */
  constructor(runtime: Runtime, name: string, { concurrency = 1 } = {}) {
    this.runtime = runtime;
    this.#name = name;
    this.#freeTurns = concurrency;
  }

  /**
   * Runs the caller's own work in its turn, and in its own invocation. Work that has started keeps
   * the turn until it ends or calls `endTurn`, even if the signal has ended the call.
   */
  async queue<Own>(caller: Queuer, work: (endTurn: () => void) => Promise<Own>): Promise<Own> {
    const { signal, waitSignal = signal, outageMaxMs = Infinity } = caller;
    const calledMs = this.#nowMs();
    signal?.throwIfAborted();
    const { turn, endTurn } = this.enter();
    try {
      if (turn !== undefined) await raceAbort(turn, waitSignal);
      signal?.throwIfAborted();
      const outage = this.#outage;
      if (outage && outage.toMs - Math.max(outage.fromMs, calledMs) > outageMaxMs) {
        throw errorOf(this.#name, outage.failure);
      }
    } catch (error) {
      endTurn();
      throw error;
    }
    const working = this.#takeTurn(() => work(endTurn)).finally(endTurn);
    return raceAbort(working, signal);
  }

  async #takeTurn<Own>(work: () => Promise<Own>): Promise<Own> {
    const fromMs = this.#nowMs();
    try {
      return await work();
    } catch (error) {
      const failure = isHoldfastError(error, 'outcome-unknown') ? SILENCE : failureOf(error);
      if (failure?.retryable) this.#outage = { fromMs, toMs: this.#nowMs(), failure };
      throw error;
    }
  }

  #nowMs(): number {
    return this.runtime.client.clock.monotonicMs();
  }

  /** Takes a turn, or a place in the queue. `endTurn` gives up either, and may be called again. */
  protected enter(): { readonly turn: Promise<void> | undefined; readonly endTurn: () => void } {
    let start = () => {};
    let turn: Promise<void> | undefined;
    if (this.#freeTurns > 0) this.#freeTurns -= 1;
    else {
      turn = new Promise((resolve) => {
        start = resolve;
      });
      this.#waiting.add(start);
    }
    let hasEnded = false;
    const endTurn = () => {
      if (!hasEnded && !this.#waiting.delete(start)) this.#passTurn();
      hasEnded = true;
    };
    return { turn, endTurn };
  }

  #passTurn(): void {
    const start = this.#waiting.first;
    if (start === undefined) this.#freeTurns += 1;
    else {
      this.#waiting.delete(start);
      start();
    }
  }
}
