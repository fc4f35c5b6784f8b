/** Lets a nested caller pass a waiter in the row's queue that waits for the holds around it. */
import { Acquisition } from '../hold/acquire/acquire.ts';
import type { Hold } from '../hold/hold.ts';
import { unitsOf } from '../hold/row/rows.ts';
import { OUTAGE_MAX_MS } from '../request/retry-loop.ts';
import { stillHeld } from '../work/own-holds.ts';
import type { Caller, Callers } from './callers.ts';
import type { LocalGrants } from './local-grants.ts';
import type { QueueOptions } from './queue-options.ts';

/** Wait of a caller whose own hold has passed the queue. It doubles with each pass in a chain. */
const FIRST_WAIT_MS = 1_000;

/** Overtakes for the nested callers of one `LocalQueue`, as for a read lock inside a read lock. */
export class Overtaking<Made extends Hold> {
  readonly #options: QueueOptions<Made>;
  readonly #callers: Callers<Made>;
  readonly #grants: LocalGrants<Made>;

  constructor(options: QueueOptions<Made>, callers: Callers<Made>, grants: LocalGrants<Made>) {
    this.#options = options;
    this.#callers = callers;
    this.#grants = grants;
  }

  /** Starts a try for each of the candidates that may pass the queue now. */
  tryFor(candidates: Iterable<Caller<Made>>): void {
    if (this.#callers.nested.size === 0 || !this.#isQueueStuck()) return;
    const nowMs = this.#options.row.client.clock.monotonicMs();
    for (const caller of candidates) {
      if (caller.isOvertaking || !this.#callers.nested.has(caller)) continue;
      const timesOvertaking = planOvertaking(stillHeld(caller.own), nowMs - caller.startMs);
      if (timesOvertaking !== undefined) this.#overtake(caller, timesOvertaking);
    }
  }

  /**
   * True if our units are free, but a waiter such as a writer can't take before a nested caller is
   * served. The holds around all of them count: the waiter may need the units of any one.
   */
  #isQueueStuck(): boolean {
    const { row, request, deadlocks } = this.#options;
    const { last } = row;
    if (last === undefined || last.queue.length === 0 || last.free < request().units) return false;
    const others = last.free + unitsOf(last.holders) - unitsOf(deadlocks.findEnclosing(row));
    return last.queue.some(({ units }) => units > others);
  }

  #overtake(caller: Caller<Made>, timesOvertaking: number): void {
    const { row, closing, lineUp, track } = this.#options;
    const request = { ...this.#options.request(), overtakes: true };
    caller.isOvertaking = true;
    const attempt = { row, request, isTry: true, outageMaxMs: OUTAGE_MAX_MS.try, lineUp, track };
    const overtaking = new Acquisition({ ...attempt, stop: closing }).run().then(async (result) => {
      if (result.kind !== 'granted') return;
      const grant = this.#grants.add(result);
      grant.timesOvertaking = timesOvertaking;
      if (this.#callers.has(caller)) caller.granted(this.#grants.makeHold(grant, caller.callback));
      else await this.#grants.release(grant);
    });
    // A failure of this try needs no handling: the caller is still queued, and the queue's own
    // acquisition reports the faults of the table.
    track(overtaking.finally(() => (caller.isOvertaking = false)));
  }
}

/**
 * Decides if a nested caller's time to pass the queue has come. Nothing shows if the function around
 * it awaits it. Readers that only start each other would starve the writer, so each link of a chain
 * waits longer, until the reader before it has ended first.
 *
 * @param own the holds that the functions around the caller still have
 * @returns how often the chain has overtaken, including this time, or `undefined` if it must wait
 */
function planOvertaking(own: readonly Hold[], waitedMs: number): number | undefined {
  if (own.length === 0) return undefined;
  const timesOvertaking = Math.min(...own.map(({ grant }) => grant.timesOvertaking));
  const isDue = timesOvertaking === 0 || waitedMs >= FIRST_WAIT_MS * 2 ** (timesOvertaking - 1);
  return isDue ? timesOvertaking + 1 : undefined;
}
