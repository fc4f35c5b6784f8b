import type { Runtime } from '../runtime/runtime.ts';
import { raceAbort } from '../util/abort.ts';
import type { Clock } from '../util/clock.ts';
import {
  AcquireTimeoutError,
  ClosedError,
  HoldEndedError,
  isHoldfastError,
} from '../util/errors.ts';
import type { WaitOptions } from '../util/option-checks.ts';
import { warn } from '../util/warn.ts';
import { Callback } from './callback.ts';
import { awaitBriefly } from './cleanup.ts';
import type { Hold } from './hold.ts';
import { keepProcessAlive } from './keep-alive.ts';

/** After a function has returned, its holds stay this long for a `using` that it has left behind. */
const GRACE_MS = 1_000;

const LEFT_BEHIND =
  'is asked for or in use by a call that nothing awaits, and the hold around that call is ' +
  'released: await it, or make it outside';

/** Returns the holds that the running code already has through `using`, among the wanted ones. */
export function holdsAround(isWanted: (hold: Hold) => boolean): readonly Hold[] {
  const holds = new Set(Callback.around<Hold>().flatMap((callback) => callback.holds));
  return [...holds].filter((hold) => hold.ended === undefined && isWanted(hold));
}

/**
 * Returns the wanted holds that the running code would wait for in vain. Code that asks for a
 * resource doesn't rely on an outer hold of it, so from now on it doesn't keep that.
 */
export function holdsInTheWay(isWanted: (hold: Hold) => boolean): readonly Hold[] {
  const around = Callback.around<Hold>();
  for (const outer of around) {
    if (outer.holds.some(isWanted)) for (const call of around) outer.letGo(call);
  }
  return holdsAround(isWanted);
}

/** A single hold, or several that are held together. */
interface Held extends Pick<Hold, 'remainingMs'> {
  release(): Promise<unknown>;
}

/** True if work ended with an error only because `signal` asked it to stop. */
export function isInterruption(error: unknown, { aborted, reason }: AbortSignal): boolean {
  const isAbort = error === reason || (error instanceof Error && error.name === 'AbortError');
  const isOver = isHoldfastError(error, 'hold-ended') || isHoldfastError(error, 'closed');
  return aborted && (isAbort || isOver);
}

/**
 * Runs a call of `using`, from its wait to its release. A function that returns before such a call
 * may have meant it for the background, where it can last for hours, or wait for a process that
 * waits for the outer lock. So only a function that throws waits for it with full patience.
 */
export function asNestedCall<Result>(
  { client, closeTimeoutMs }: Runtime,
  name: string,
  use: () => Promise<Result>,
): Promise<Result> {
  return Callback.nest<Hold, Result>(closeTimeoutMs, (call) => {
    call.onLeftBehind = (outer) => {
      const graceMs = Math.min(GRACE_MS, closeTimeoutMs / 2);
      const timer = client.clock.startTimer(graceMs, () => {
        if (outer.letGo(call)) warn('HOLDFAST_CALL_NOT_AWAITED', `${name} ${LEFT_BEHIND}`);
      });
      call.onEnd(() => timer.cancel());
      if (outer.holds.length > 0 && outer.holds.every(({ ended }) => ended)) outer.letGo(call);
    };
    return use();
  });
}

/**
 * Runs `body`, and releases the hold when its work has ended, with or without success. Keeps the
 * process alive until then. Does not wait for the release of a hold that was lost.
 *
 * @param parts the individual holds that `hold` consists of
 * @throws whatever `body` throws, or `hold-ended` if it succeeded although the hold was lost
 */
export async function runWith<Made extends Held, Result>(
  clock: Clock,
  hold: Made,
  body: (hold: Made) => Promise<Result> | Result,
  parts: readonly Hold[],
): Promise<Result> {
  const alive = keepProcessAlive(clock);
  const callback = new Callback(parts);
  for (const part of parts) part.callback = callback;
  try {
    const result = await callback
      .run(() => {
        // The end of a scope may have taken it for forgotten, just after it was granted.
        for (const part of parts) part.throwIfEnded();
        return body(hold);
      })
      .finally(() => (callback.isUnderWay ? awaitRemainingWork(callback) : undefined));
    throwIfLost(parts);
    // The body itself may have released a hold. For one that it has converted into another, this
    // only shows a loss that the conversion has found.
    const kept = parts.filter(({ ended }) => ended?.reason !== 'released');
    if (!callback.isUnderWay) await Promise.all(kept.map(releaseOrThrow));
    return result;
  } finally {
    if (callback.isUnderWay) void callback.ended.then(() => hold.release());
    else if (hold.remainingMs() > 0) await hold.release();
    else void hold.release();
    alive.cancel();
  }
}

/** Asks the work that outlives its callback's function to stop, and waits for it a while. */
async function awaitRemainingWork(callback: Callback<Hold>): Promise<void> {
  const { holds, ended, patienceMs } = callback;
  const reason = new ClosedError('the call that acquired the hold is over');
  for (const hold of holds) hold.close(reason);
  await awaitBriefly((holds[0] as Hold).grant.row.client, ended, true, patienceMs);
  if (callback.isUnderWay) for (const hold of holds) hold.leaveToLease(reason);
}

/**
 * Runs `body` under a hold that the running code already has through `using`. Reentrant calls that
 * one callback makes side by side exclude each other as they would elsewhere, if the hold does.
 *
 * @throws as {@link runWith}, `acquire-timeout`, or the reason of `signal`
 */
export async function runAgainWith<Made extends Hold, Result>(
  { client, closeTimeoutMs }: Runtime,
  hold: Made,
  body: (hold: Made) => Promise<Result> | Result,
  { timeoutMs, signal }: WaitOptions,
): Promise<Result> {
  signal?.throwIfAborted();
  const outer = Callback.around<Hold>().find(({ holds }) => holds.includes(hold));
  const { inner, earlier } = (outer as Callback<Hold>).reenter(hold);
  (hold.callback as Callback<Hold>).patienceMs = closeTimeoutMs;
  if (earlier !== undefined && hold.grant.isExclusive) {
    const timeOut = (ms: number) => new AcquireTimeoutError(hold.name, ms, client.label, undefined);
    const wait = client.invocations.deadline(timeoutMs, timeOut, signal);
    try {
      await raceAbort(earlier.ended, wait.signal, () => undefined);
    } catch (error) {
      // The next call waits for this one, and so for the earlier one.
      void earlier.ended.then(() => inner.skip());
      throw error;
    } finally {
      wait.dispose();
    }
  }
  const result = await inner.run(() => {
    hold.throwIfEnded();
    return body(hold);
  });
  throwIfLost([hold]);
  return result;
}

/** @throws `hold-ended` if a hold was lost, or the one that the program has converted it into */
function throwIfLost(holds: readonly Hold[]): void {
  for (const hold of holds) {
    const { ended } = hold;
    if (ended?.reason === 'converted') throwIfGrantLost(hold);
    else if (ended !== undefined && ended.reason !== 'released') throw ended;
  }
}

function throwIfGrantLost({ name, token, grant: { loss } }: Hold): void {
  if (loss !== undefined) throw new HoldEndedError(name, token, loss.reason, loss.detail);
}

/** @throws `hold-ended` if the response to the release shows that the hold had ended before */
async function releaseOrThrow(hold: Hold): Promise<void> {
  const { outcome } = await hold.release();
  if (outcome === 'lost') throwIfGrantLost(hold);
}
