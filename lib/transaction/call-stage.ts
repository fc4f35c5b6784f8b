import type { Stage } from '../core/request/admission.ts';
import type { Runtime } from '../core/runtime/runtime.ts';

/** The stage with which the requests of one public call queue for sockets. */
export class CallStage {
  readonly #runtime: Runtime;
  readonly #mayOvertake: boolean;
  /** The calls of the instance that overtake for a claim that they have only just renewed. */
  readonly #looping: Set<CallStage>;
  #current: Stage = 'new';

  /** @param mayOvertake false for a call that can go on for minutes, and would starve new calls */
  constructor(runtime: Runtime, { mayOvertake = true } = {}) {
    this.#runtime = runtime;
    this.#mayOvertake = mayOvertake;
    this.#looping = runtime.shared('looping renewals', () => new Set());
  }

  get current(): Stage {
    return this.#current;
  }

  /** Lets the call's later requests overtake new calls in a long queue. */
  begin(): void {
    if (this.#mayOvertake) this.#current = 'begun';
  }

  /**
   * Begins the call for a claim's renewal. Jobs that renew without a pause get only half of the
   * sockets that way, because a crowd of them would never leave a socket to a new call.
   */
  noteRenewal(idleMs: number): void {
    const { roundTripMs, admission } = this.#runtime.client;
    if (this.#mayOvertake && idleMs < roundTripMs) {
      if (this.#looping.size >= admission.sockets / 2) return;
      this.#looping.add(this);
    }
    this.begin();
  }

  end(): void {
    this.#looping.delete(this);
  }
}
