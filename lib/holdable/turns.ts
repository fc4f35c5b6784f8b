/**
 * Decides how many callers of one process a turn serves. The callers share one place in the row's
 * queue, so a turn that served only one of them would starve the rest beside a job in a loop. A
 * turn that served all who come would starve the job.
 *
 * These decisions only affect order and waits. Exclusion rests on the conditions of the writes.
 */
import { liveWaiters } from '../hold/decide.ts';
import type { Grant } from '../hold/grant.ts';
import type { HeldRow } from '../hold/held-row.ts';
import { TOKENS_PER_GRANT } from '../hold/tokens.ts';

/** About as long as a grant with the default lease can be passed on. */
const TURN_MAX_MS = 1_750;
/** A caller may wait this long to inherit a share, which saves the release of a share of its own. */
const INHERIT_MS = 250;
/** Number of recent holds from which the length of the next hold is estimated. */
const SAMPLES_MAX = 8;

/** Begins when the table grants units to this process. All grants of that write share the turn. */
interface Turn {
  readonly sinceMs: number;
  /** Longest single hold that this process watched while it waited for the turn. */
  readonly awaitedHoldMs: number;
  /** Number of callers served so far. */
  served: number;
}

/** Units that serve one caller after another during a turn. */
interface Relay {
  readonly turn: Turn;
  /** Number of callers that have had these units. */
  served: number;
  heldSinceMs: number;
}

/** The turns of one local queue. */
export class Turns {
  readonly #row: HeldRow;
  readonly #relays = new WeakMap<Grant, Relay>();
  readonly #recent: { readonly heldMs: number; readonly isInheritable: boolean }[] = [];

  constructor(row: HeldRow) {
    this.#row = row;
  }

  /** Begins a turn with the grants of one write. */
  begin(grants: readonly Grant[], awaitedHoldMs = 0): void {
    const turn: Turn = { sinceMs: this.#nowMs, awaitedHoldMs, served: 0 };
    for (const grant of grants) {
      this.#relays.set(grant, { turn, served: 0, heldSinceMs: turn.sinceMs });
    }
  }

  /** Lets a reissued grant go on with the turn of the grant that it replaces. */
  reissued(replaced: Grant, grant: Grant): void {
    this.#relays.set(grant, this.#relayOf(replaced));
  }

  holdBegan(grant: Grant): void {
    const relay = this.#relayOf(grant);
    relay.served += 1;
    relay.turn.served += 1;
    relay.heldSinceMs = this.#nowMs;
  }

  holdEnded(grant: Grant, { isInheritable }: { readonly isInheritable: boolean }): void {
    this.#recent.push({ heldMs: this.#nowMs - this.#relayOf(grant).heldSinceMs, isInheritable });
    if (this.#recent.length > SAMPLES_MAX) this.#recent.shift();
  }

  /** Returns how many shares to take for `callers` waiting callers, if `room` shares are free. */
  sharesFor(callers: number, room: number): number {
    // Outer calls that took every share would wait forever for their nested calls. Until a hold has
    // ended, nothing shows whether the program nests, so one share stays free.
    if (this.#row.hasNestedCalls) return 1;
    if (this.#recent.length === 0) return Math.min(callers, room - 1);
    const holdMs = this.#expectedHoldMs;
    const canInherit = holdMs < TURN_MAX_MS && this.#recent.every((hold) => hold.isInheritable);
    if (!canInherit) return Math.min(callers, room);
    const callersPerShare = Math.min(TOKENS_PER_GRANT, 1 + Math.floor(INHERIT_MS / holdMs));
    // A share is only passed on while a caller waits. If each of a few workers in a loop had its
    // own share, their turn would end after one round, instead of after eight holds.
    const most = callers < TOKENS_PER_GRANT ? callers - 1 : callers;
    return Math.min(Math.ceil(callers / callersPerShare), most, room);
  }

  /** True if a used grant may go to the caller that has waited since `startMs`. */
  mayPassOn(grant: Grant, startMs: number): boolean {
    const { turn, served } = this.#relayOf(grant);
    if (served >= TOKENS_PER_GRANT) return false;
    if (startMs <= turn.sinceMs || !this.#blocksLargerWaiter(grant)) return true;
    return turn.served < TOKENS_PER_GRANT && this.#nowMs - turn.sinceMs < TURN_MAX_MS;
  }

  /**
   * True if a guarded grant should be reissued for the caller that has waited since `startMs`. The
   * turn must stay shorter than the hold that it waited for. Otherwise a process with a backlog
   * would make the short calls of other processes wait for eight holds instead of one.
   */
  mayReissue(grant: Grant, startMs: number): boolean {
    const { turn, served } = this.#relayOf(grant);
    if (served >= TOKENS_PER_GRANT || startMs > turn.sinceMs) return false;
    if (!grant.isExclusive && !this.#blocksLargerWaiter(grant)) return false;
    const turnMs = this.#nowMs - turn.sinceMs + this.#row.client.roundTripMs + this.#expectedHoldMs;
    return turnMs < Math.min(turn.awaitedHoldMs, TURN_MAX_MS);
  }

  #blocksLargerWaiter({ entry, isExclusive }: Grant): boolean {
    const { last, client } = this.#row;
    if (isExclusive || last === undefined) return false;
    return liveWaiters(last, undefined, client.time.now()).some(({ units }) => units > entry.units);
  }

  /** A grant that didn't come from the wait queue, as that of a try, has a turn of its own. */
  #relayOf(grant: Grant): Relay {
    if (!this.#relays.has(grant)) this.begin([grant]);
    return this.#relays.get(grant) as Relay;
  }

  get #expectedHoldMs(): number {
    return Math.max(0, ...this.#recent.map(({ heldMs }) => heldMs));
  }

  get #nowMs(): number {
    return this.#row.client.clock.monotonicMs();
  }
}
