import { OUTAGE_MAX_MS } from '../table/retry-loop.ts';
import { onAbort } from '../util/abort.ts';
import { AcquireTimeoutError, HoldfastError } from '../util/errors.ts';
import type { WaitOptions } from '../util/option-checks.ts';
import { Acquisition } from './acquire.ts';
import { holdsAround } from './body.ts';
import { awaitWithdrawal } from './cleanup.ts';
import { FULL_LEASE, type HoldRequest } from './decide.ts';
import { Grant, type Granted, type ReleaseResult } from './grant.ts';
import type { HeldRow } from './held-row.ts';
import type { Hold, HoldOrigin, HoldParts } from './hold.ts';
import { HOLD_MESSAGES, type HoldEvent } from './messages.ts';
import { isWhole, labelOf, type Row, TOKENS_PER_GRANT, unitsOf } from './rows.ts';
import type { Session } from './session.ts';

/** Even a new hold has about this much less than its lease, as a safety margin. */
const MARGIN_MS = 250;

/** Terms of the callers in one queue, and what their process provides. */
interface QueueOptions<Made extends Hold> {
  readonly row: HeldRow;
  readonly make: (parts: HoldParts) => Made;
  /** Called for each acquisition: in Lambda, the lease shrinks during an invocation. */
  readonly request: () => HoldRequest;
  /** True if the number of units can grow. */
  readonly canGrow: boolean;
  /** Returns the process's session. `undefined` where nothing may run in the background. */
  readonly sessionNow: (() => Session) | undefined;
  /** Aborts when the instance closes. */
  readonly closing: AbortSignal;
  /** All holds of the instance, for closing it. */
  readonly holds: Set<Hold>;
  /** Makes closing wait for background work. */
  readonly track: (work: Promise<unknown>) => void;
}

type TryResult<Made extends Hold> =
  | { readonly acquired: true; readonly hold: Made }
  | { readonly acquired: false; readonly row: Row | undefined };

interface Caller<Made extends Hold> {
  readonly leaseMs: number;
  readonly granted: (hold: Made) => void;
  readonly failed: (error: unknown) => void;
}

/**
 * Callers in this process that want the same from one row. They share a single acquisition, and
 * pass a hold on among themselves without a request.
 */
export class LocalQueue<Made extends Hold = Hold> implements HoldOrigin {
  readonly #options: QueueOptions<Made>;
  readonly #callers: Caller<Made>[] = [];
  readonly #grants = new Set<Grant>();
  /** The acquisition in progress, for the first caller in the queue. */
  #acquisition: Acquisition | undefined;
  /** Settles when the last acquisition is over, and has removed what it doesn't need. */
  #work: Promise<unknown> = Promise.resolve();
  /** Stops the acquisition while it runs. */
  #stop: AbortController | undefined;

  constructor(options: QueueOptions<Made>) {
    this.#options = options;
  }

  get row(): HeldRow {
    return this.#options.row;
  }

  /** Terms for a caller that asks now. */
  get request(): HoldRequest {
    return this.#options.request();
  }

  /** True if the queue can be forgotten. */
  get isIdle(): boolean {
    return this.#grants.size === 0 && this.#callers.length === 0 && this.#acquisition === undefined;
  }

  /** Takes the units if they are free and no one waits for them. */
  tryAcquire(outageMaxMs: number = OUTAGE_MAX_MS.try): Promise<TryResult<Made>> {
    const result = this.#try(outageMaxMs);
    this.#options.track(result);
    return result;
  }

  async #try(outageMaxMs: number): Promise<TryResult<Made>> {
    const { row, request, closing, track } = this.#options;
    closing.throwIfAborted();
    const attempt = { row, request: request(), isTry: true, outageMaxMs, stop: closing, track };
    const result = await new Acquisition(attempt).run();
    if (result.kind === 'stopped') throw closing.reason;
    if (result.kind === 'refused') return { acquired: false, row: result.row };
    const hold = this.receive(result);
    if (closing.aborted) {
      await hold.release();
      throw closing.reason;
    }
    return { acquired: true, hold };
  }

  /** Waits in the queue until the units are acquired. */
  async acquire({ timeoutMs: askedMs, signal }: WaitOptions = {}): Promise<Made> {
    const { row, closing } = this.#options;
    const timeoutMs = row.client.invocations.limitMs(askedMs);
    signal?.throwIfAborted();
    closing.throwIfAborted();
    this.#refuseToWaitForOurselves();
    // Throws without a lease. Once in the queue, the caller would get a hold that no one uses.
    const { leaseMs } = this.#options.request();
    const startMs = row.client.clock.monotonicMs();
    return new Promise((resolve, reject) => {
      const settle = (event: 'granted' | 'given-up', report: () => void) => {
        this.#publish(() => {
          const waitedMs = row.client.clock.monotonicMs() - startMs;
          // A hold passed on by another caller here comes without an acquisition.
          return { event, waitedMs, isContended: this.#acquisition?.hasQueued ?? true };
        });
        timer?.cancel();
        stopListening();
        const position = this.#callers.indexOf(caller);
        if (position >= 0) this.#callers.splice(position, 1);
        if (this.#callers.length === 0) this.#stop?.abort('nobody waits');
        report();
      };
      const caller: Caller<Made> = {
        leaseMs,
        granted: (hold) => settle('granted', () => resolve(hold)),
        failed: (error) => settle('given-up', () => this.#afterWithdrawal(() => reject(error))),
      };
      const timeOut = () => {
        const heldBy = row.last?.holders[0] && labelOf(row.last.holders[0].id);
        const { outage } = this.#acquisition ?? {};
        caller.failed(new AcquireTimeoutError(row.name, timeoutMs ?? 0, heldBy, outage));
      };
      const timer =
        timeoutMs === undefined
          ? undefined
          : row.client.clock.startTimer(timeoutMs, timeOut, { keepsProcessAlive: true });
      const stopListening = onAbort([signal, closing], caller.failed);
      this.#callers.push(caller);
      this.#pursue();
    });
  }

  /** Without the wrapper, Lambda may freeze us once the caller knows, and our entry would stay. */
  #afterWithdrawal(report: () => void): void {
    if (this.#options.sessionNow !== undefined || this.#callers.length > 0) report();
    else void awaitWithdrawal(this.row.client, this.#work).then(report);
  }

  #refuseToWaitForOurselves(): void {
    const { row, request } = this.#options;
    const held = unitsOf(holdsAround(row));
    const { last } = row;
    if (held === 0 || last === undefined) return;
    if (held + request().units <= last.free + unitsOf(last.holders)) return;
    const message =
      'the calling code already holds it, and would wait for itself: pass the hold on to it, or ' +
      "use 'reentrant'";
    throw new HoldfastError('already-held', `${row.name}: ${message}`);
  }

  /** Starts an acquisition for the first caller, unless it could not succeed now. */
  #pursue(): void {
    const { row, request, sessionNow, canGrow, track } = this.#options;
    if (this.#acquisition !== undefined || this.#callers.length === 0) return;
    // A caller here that holds everything will pass it on. Without timers, its end could go
    // unnoticed.
    const isHeldHere = this.#grants.size > 0 && isWhole(request()) && !canGrow;
    if (isHeldHere && sessionNow !== undefined) return;
    this.#stop = new AbortController();
    const attempt = {
      row,
      request: request(),
      isTry: false,
      outageMaxMs: OUTAGE_MAX_MS.wait,
      stop: this.#stop.signal,
      track,
    };
    this.#acquisition = new Acquisition(attempt);
    this.#work = this.#acquisition
      .run()
      .then((result) => {
        this.#stop = undefined;
        return result.kind === 'granted' ? this.#give(this.#keep(result), 0) : undefined;
      })
      .catch((error: unknown) => {
        for (const caller of [...this.#callers]) caller.failed(error);
      })
      .finally(() => {
        this.#acquisition = undefined;
        this.#pursue();
      });
    track(this.#work);
  }

  /** Accepts units acquired elsewhere: with other rows, or by another process. */
  receive(granted: Granted): Made {
    return this.#hold(this.#keep(granted), 0);
  }

  #keep(granted: Granted): Grant {
    const grant = new Grant(this.row, granted, this.#options);
    this.#grants.add(grant);
    return grant;
  }

  /** Takes over a hold that is being converted to this queue's terms. */
  adopt(hold: Hold): Made {
    const grant = hold.spend();
    this.#grants.add(grant);
    const converted = this.#hold(grant, 0);
    const { closing } = this.#options;
    if (closing.aborted) converted.close(closing.reason);
    return converted;
  }

  /** Publishes an event. `describe` is not called without subscribers. */
  #publish(describe: () => HoldEvent | undefined): void {
    const event = HOLD_MESSAGES.hasSubscribers ? describe() : undefined;
    if (event !== undefined) HOLD_MESSAGES.publish({ ...this.row.resource, ...event });
  }

  spent(hold: Hold): void {
    this.#publish(() => ({ event: 'ended' }));
    this.#options.holds.delete(hold);
    this.#letGo(hold.grant);
  }

  /** Forgets a grant that this queue no longer has, and serves the next caller without it. */
  #letGo(grant: Grant): void {
    if (this.#grants.delete(grant)) this.#pursue();
  }

  giveUp(hold: Hold): Promise<ReleaseResult> {
    this.#publish(() => (hold.grant.loss === undefined ? { event: 'ended' } : undefined));
    this.#options.holds.delete(hold);
    const result = this.#give(hold.grant, hold.next);
    this.#options.track(result);
    return result;
  }

  /** Passes a grant on to the first caller here, or releases it in the table. */
  async #give(grant: Grant, number = TOKENS_PER_GRANT): Promise<ReleaseResult> {
    const [caller] = this.#callers;
    // A new grant has a full lease. One that earlier callers have used may not.
    const neededMs = number === 0 ? 0 : FULL_LEASE * (caller?.leaseMs ?? 0) - MARGIN_MS;
    if (caller !== undefined && number < TOKENS_PER_GRANT && grant.remainingMs() > neededMs) {
      caller.granted(this.#hold(grant, number));
      return { outcome: 'released' };
    }
    const result = await grant.release();
    this.#letGo(grant);
    return result;
  }

  #hold(grant: Grant, number: number): Made {
    const { row, make, holds } = this.#options;
    const hold = make({ name: row.name, grant, number, origin: this });
    this.#publish(() => ({ event: 'held' }));
    grant.onLoss = () => {
      this.#publish(() => ({ event: 'lost', reason: grant.loss?.reason }));
      // Nobody has to release it, so closing must not wait for that.
      holds.delete(hold);
      hold.lost();
      this.#letGo(grant);
    };
    grant.onDoubt = (isInDoubt) => hold.onDoubt?.(isInDoubt);
    holds.add(hold);
    return hold;
  }
}
