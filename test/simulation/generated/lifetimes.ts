import type { Clock } from '../../../lib/core/util/clock.ts';
import type { Holdfast } from '../../../lib/index.ts';
import type { FaultEngine } from '../../../lib/testing/index.ts';
import type { Actor } from './program.ts';

/**
 * What the manual allows to end a call or a hold, judged only by what has happened to its process.
 * All times are on the true clock, and `NEVER` until the event happens.
 */
export const NEVER = Number.POSITIVE_INFINITY;

/** The default of `closeTimeoutMs`. */
export const CLOSE_TIMEOUT_MS = 10_000;
/** Without the wrapper, a hold lasts until the deadline. */
export const DEFAULT_LEASE_MS_MAX = 32_000;
/** Time that work under a hold from `acquire()` gets after its handler has thrown. */
const GRACE_MS = 1_000;
/** Waits and retries end this long before a deadline. */
const DEADLINE_MARGIN_MS = 500;
/** Enough for the few requests that record a result and release a hold. */
const WIND_UP_MS = 200;

/** An actor at run time. */
export interface Host {
  readonly actor: Actor;
  readonly label: string;
  readonly network: FaultEngine;
  /** The first fault, pause or forced end. From then on, its holds may lapse. */
  troubledAtMs: number;
}

/** One `Holdfast`: a service, or an environment of a function. */
export interface Instance {
  readonly host: Host;
  readonly holdfast: Holdfast;
  readonly clock: Clock;
  readonly kill: () => void;
  /** Only a service can be paused. */
  readonly pause?: (ms: number) => void;
  /** Only a service's wall clock can jump. */
  readonly jump?: (ms: number) => void;
  closedAtMs: number;
  killedAtMs: number;
  isFrozen: boolean;
  /** Functions and calls of the program that have begun and not ended. */
  running: number;
  readonly invocations: Invocation[];
  /** The running invocation, unless invocations overlap. */
  invocation: Invocation | undefined;
}

export function canRun({ isFrozen, killedAtMs }: Instance): boolean {
  return !isFrozen && killedAtMs === NEVER;
}

export interface Invocation {
  readonly beganAtMs: number;
  readonly deadlineMs: number;
  /** End of the handler's own code. */
  endedAtMs: number;
  hasThrown: boolean;
}

/** A call, or work under a hold. */
export class Span {
  readonly instance: Instance;
  readonly beganAtMs: number;
  endedAtMs = NEVER;
  /** True if the program has forgotten to release its hold. */
  isLeftToWrapper = false;
  readonly #invocation: Invocation | undefined;
  readonly #overlaps: boolean;
  readonly #isWrapped: boolean;

  constructor(instance: Instance, invocation: Invocation | undefined, nowMs: number) {
    const { platform } = instance.host.actor;
    this.instance = instance;
    this.beganAtMs = nowMs;
    this.#overlaps = platform.kind === 'function' && platform.variant === 'overlapping';
    this.#isWrapped = platform.kind === 'function' && platform.isWrapped;
    this.#invocation = invocation;
  }

  copy(): Span {
    return new Span(this.instance, this.#invocation, this.beganAtMs);
  }

  /** A call that begins between two invocations may get its hold in the later one. */
  get #owner(): Invocation | undefined {
    return (
      this.#invocation ?? this.instance.invocations.find((each) => each.beganAtMs >= this.beganAtMs)
    );
  }

  /** True if its wrapped handler, which releases forgotten holds, still ran at that time. */
  isInHandlerAt(atMs: number): boolean {
    return this.#isWrapped && atMs <= (this.#owner?.endedAtMs ?? -1);
  }

  /** True if it began after the end of its wrapped handler, in a process that is never frozen. */
  get isInBackground(): boolean {
    const endedAtMs = this.#invocation?.endedAtMs ?? NEVER;
    return this.#overlaps && this.#isWrapped && this.beganAtMs >= endedAtMs;
  }

  /** Until then, its process must keep its holds alive. */
  get renewedUntilMs(): number {
    const { host, killedAtMs, closedAtMs } = this.instance;
    const untilMs = Math.min(host.troubledAtMs, killedAtMs, closedAtMs + CLOSE_TIMEOUT_MS);
    if (host.actor.platform.kind === 'service') return untilMs;
    if (!this.#isWrapped || this.#invocation === undefined) return 0;
    const { endedAtMs, deadlineMs } = this.#invocation;
    // The wrapper leaves the margin to middleware, unless the handler has used it.
    const exitMs = Math.max(deadlineMs - DEADLINE_MARGIN_MS, endedAtMs + WIND_UP_MS + 1);
    const waitedUntilMs = this.#overlaps ? NEVER : Math.min(endedAtMs + CLOSE_TIMEOUT_MS, exitMs);
    return Math.min(untilMs, waitedUntilMs, this.#deadlineMs - WIND_UP_MS);
  }

  /** Beside other handlers, work that outlives its own has the last of their deadlines. */
  get #deadlineMs(): number {
    const { deadlineMs = NEVER, endedAtMs = NEVER } = this.#invocation ?? {};
    if (!this.#overlaps || !this.#isWrapped || endedAtMs >= deadlineMs) return deadlineMs;
    const atMs = Math.max(this.beganAtMs, endedAtMs);
    const possible: number[] = [];
    const certain = this.beganAtMs < endedAtMs ? [deadlineMs] : [];
    for (const each of this.instance.invocations) {
      const endMs = Math.min(each.endedAtMs, each.deadlineMs);
      // Events of one instant may have come in any order, and the wrapper outlasts its handler.
      const returnMs = Math.min(
        endMs + (each.hasThrown ? GRACE_MS : 0) + WIND_UP_MS,
        each.deadlineMs,
      );
      if (each.beganAtMs <= atMs && atMs <= returnMs) possible.push(each.deadlineMs);
      if (each.beganAtMs < atMs && atMs < endMs) certain.push(each.deadlineMs);
    }
    const lastMs = certain.length > 0 ? Math.max(...certain) : Math.min(...possible);
    return lastMs - DEADLINE_MARGIN_MS / 2;
  }

  /** From then on, its signal may abort, and a call may fail with `closed`. */
  get stoppableAtMs(): number {
    const returnedAtMs = this.#overlaps ? NEVER : (this.#invocation?.endedAtMs ?? NEVER);
    return Math.min(this.renewedUntilMs, this.instance.closedAtMs, returnedAtMs);
  }

  /** From then on, a wait or a retry may give up because of a deadline. */
  get hurriedAtMs(): number {
    const ownMs = this.isInHandlerAt(this.beganAtMs) ? this.#invocation?.deadlineMs : undefined;
    return Math.min(ownMs ?? NEVER, this.#deadlineMs) - DEADLINE_MARGIN_MS - 1;
  }

  /** From then on, the wrapper may tell work under a hold from `acquire()` to stop. */
  get handlerEndedAtMs(): number {
    return this.isInHandlerAt(this.beganAtMs) ? (this.#owner?.endedAtMs ?? NEVER) : NEVER;
  }

  /** The rule's one exception: from then on, the wrapper may release a hold from `acquire()`. */
  get forgottenAtMs(): number {
    const { deadlineMs = 0, hasThrown = false } = this.#owner ?? {};
    const endedAtMs = this.handlerEndedAtMs;
    return endedAtMs >= deadlineMs ? NEVER : endedAtMs + (hasThrown ? GRACE_MS : 0);
  }

  /** True if it has ended, and nothing kept its process from finishing up. */
  get hasEndedInPeace(): boolean {
    const doneAtMs = Math.max(this.endedAtMs, this.isLeftToWrapper ? this.forgottenAtMs : 0);
    return doneAtMs + WIND_UP_MS < this.renewedUntilMs;
  }
}
