import type { LineUp } from '../hold/acquire/acquire.ts';
import type { HoldRequest } from '../hold/decide.ts';
import type { HeldRow } from '../hold/held-row.ts';
import type { Hold, HoldParts } from '../hold/hold.ts';
import type { Session } from '../hold/session/session.ts';
import type { DeadlockWatch, Pool } from './deadlocks.ts';

/** Options of the callers in one queue, and what their process provides. */
export interface QueueOptions<Made extends Hold> {
  readonly row: HeldRow;
  /** The rows whose units would serve a caller: this one, or all shards of its semaphore. */
  readonly pool: Pool;
  readonly make: (parts: HoldParts) => Made;
  /** Called for each acquisition: in Lambda, the lease shrinks during an invocation. */
  readonly request: () => HoldRequest;
  /** True if the number of units can grow. */
  readonly canGrow: boolean;
  /** Returns the process's session. `undefined` where nothing may run in the background. */
  readonly sessionNow: (() => Session) | undefined;
  /** Ends the waits: aborts when the instance closes, or the invocation ends. */
  readonly closing: AbortSignal;
  /** Keeps track of the holds, for the ends of their scopes. */
  readonly holds: HoldRegistry;
  readonly deadlocks: DeadlockWatch;
  /** Lines up the tries of this process that have lost a race for the row. */
  readonly lineUp: LineUp;
  /** Makes closing wait for background work. */
  readonly track: (work: Promise<unknown>) => void;
}

/** Tracks the open holds, so that the end of a scope can wait for them. */
export interface HoldRegistry {
  add(hold: Hold): void;
  /** Forgets a hold that was released, converted or lost. */
  delete(hold: Hold): void;
  /** Stops waiting for a hold whose work has outlived its scope. */
  leave(hold: Hold): void;
}
