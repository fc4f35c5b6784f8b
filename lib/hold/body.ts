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
import { Callback } from './callback.ts';
import { awaitBriefly } from './cleanup.ts';
import type { Hold } from './hold.ts';
import { keepProcessAlive } from './keep-alive.ts';

/** A single hold, or several that are held together. */
export interface Held extends Pick<Hold, 'remainingMs'> {
  release(): Promise<unknown>;
}

/** True if work ended with an error only because `signal` asked it to stop. */
export function isInterruption(error: unknown, { aborted, reason }: AbortSignal): boolean {
  const isAbort = error === reason || (error instanceof Error && error.name === 'AbortError');
  const isOver = isHoldfastError(error, 'hold-ended') || isHoldfastError(error, 'closed');
  return aborted && (isAbort || isOver);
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
  const others = Callback.around<Hold>().filter(({ holds }) => !holds.includes(hold));
  for (const other of others) other.waitFor(inner, closeTimeoutMs);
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
