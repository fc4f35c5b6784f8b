import type { Runtime } from '../runtime/runtime.ts';
import type { Clock } from '../util/clock.ts';
import { warn } from '../util/warn.ts';
import { type Held, runWith } from './body.ts';
import { Callback } from './callback.ts';
import type { Hold } from './hold.ts';

/** After a function has returned, its holds stay this long for a call that it has left behind. */
const GRACE_MS = 1_000;

/** Lets a call go on without the holds of a callback that has ended, and tells the user. */
export function leaveBehind(outer: Callback<Hold>, call: Callback<Hold>, name: string): void {
  const message =
    `${name}: a function has ended before a call that it has made, and its hold protects that no ` +
    'longer. Await the call, or make it outside';
  if (outer.letGo(call)) warn('HOLDFAST_CALL_NOT_AWAITED', message);
}

interface Terms {
  /** Name for messages. */
  readonly name: string;
  /** True for an outer hold of the same resource. The call gets its own, and may wait for that one. */
  readonly isSame?: (hold: Hold) => boolean;
}

/**
 * A call such as `using` or `once`, which keeps the callbacks around it under way. If one of them returns
 * first, the call may be meant for the background, where it can last for hours, or wait for a process
 * that waits for the outer lock. So that callback waits only for a moment.
 */
export class NestedCall {
  readonly #call: Callback<Hold>;
  readonly #clock: Clock;
  /** Ends the wait of each callback that has returned. */
  readonly #graces: (() => void)[] = [];
  #hasWorked = false;

  static run<Result>(
    runtime: Runtime,
    { name, isSame }: Terms,
    run: (call: NestedCall) => Promise<Result>,
  ): Promise<Result> {
    const start = (call: Callback<Hold>) => run(new NestedCall(runtime, name, call));
    return Callback.nest(runtime.closeTimeoutMs, start, isSame);
  }

  private constructor({ client, closeTimeoutMs }: Runtime, name: string, call: Callback<Hold>) {
    this.#call = call;
    this.#clock = client.clock;
    call.onEnd(() => this.#endGraces());
    call.onLeftBehind = (outer) => {
      const graceMs = Math.min(GRACE_MS, closeTimeoutMs / 2);
      const timer = client.clock.startTimer(graceMs, () => leaveBehind(outer, call, name));
      const end = () => {
        timer.cancel();
        outer.letGo(call);
      };
      const isReleased = outer.holds.length > 0 && outer.holds.every(({ ended }) => ended);
      if (this.#hasWorked || isReleased) end();
      else this.#graces.push(end);
    };
  }

  /** From now on, even a callback that returns waits for it with full patience. */
  requirePatience(): void {
    this.#call.onLeftBehind = undefined;
  }

  /** Runs the program's function under the call's hold, as {@link runWith} does. */
  runWith<Made extends Held, Result>(
    hold: Made,
    body: (hold: Made) => Promise<Result> | Result,
    parts: readonly Hold[],
  ): Promise<Result> {
    return runWith(this.#clock, hold, () => this.work(() => body(hold)), parts);
  }

  /** Runs the program's function. Call it from the callback that has the call's hold. */
  async work<Result>(body: () => Promise<Result> | Result): Promise<Result> {
    // A signal can end the call before its function, and that before the calls that it has made.
    const { ended, holds } = Callback.around<Hold>()[0] as Callback<Hold>;
    this.#call.extendUntil(ended);
    try {
      return await body();
    } finally {
      // Otherwise, in a chain of calls that start each other, the first would wait for the last.
      // After a loss, `lead` and `once` run their function again.
      this.#hasWorked = holds.every(({ grant }) => grant.loss === undefined);
      if (this.#hasWorked) this.#endGraces();
    }
  }

  #endGraces(): void {
    for (const end of this.#graces.splice(0)) end();
  }
}

/** For a call whose function gets no hold. Outside of callbacks and invocations, it costs next to nothing. */
export function runAsNestedCall<Result>(
  runtime: Runtime,
  name: string,
  run: () => Promise<Result>,
): Promise<Result> {
  const isAlone =
    Callback.around().length === 0 && runtime.client.invocations.current === undefined;
  return isAlone ? run() : NestedCall.run(runtime, { name }, run);
}
