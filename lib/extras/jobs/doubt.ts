/**
 * Tells if a callback that has returned after its signal aborted has finished its work.
 *
 * | the callback | its run |
 * |---|---|
 * | returns a value | has finished |
 * | has not looked at its signal since the abort | has finished |
 * | has found its signal aborted, and returns nothing | is in doubt |
 *
 * A run in doubt may have left a loop early, so it is no success. It isn't repeated either, because
 * the look may also come from a `fetch` or a log line after the work was done.
 */
import type { Hold } from '../../core/hold/hold.ts';
import { abortReason, isAborted, onAbort, UNWATCHED } from '../../core/util/abort.ts';
import { HoldfastError } from '../../core/util/errors.ts';
import { escapeName } from '../../core/util/escape.ts';
import { warn } from '../../core/util/warn.ts';

/** The holds whose callback has found its signal aborted. */
const NOTICED = new WeakSet<Hold>();

/** Runs a job's callback, and notes if it finds its signal aborted. */
export async function watchSignal(hold: Hold, callback: () => unknown): Promise<unknown> {
  const { signal } = hold;
  let isRunning = true;
  const onLook = (): void => {
    if (isRunning) NOTICED.add(hold);
  };
  const stopListening = onAbort([signal], () => reportLooks(signal, onLook));
  try {
    return await callback();
  } finally {
    isRunning = false;
    stopListening();
  }
}

/** Shadows the members of a signal that has just aborted. Holdfast's own reads skip the shadows. */
export function reportLooks(signal: AbortSignal, onLook: () => void): void {
  const reason = abortReason(signal);
  Object.defineProperty(signal, UNWATCHED, { configurable: true, value: { reason } });
  const shadow = (name: keyof AbortSignal, value: unknown): void => {
    const get = (): unknown => {
      onLook();
      return value;
    };
    Object.defineProperty(signal, name, { configurable: true, get });
  };
  shadow('aborted', true);
  shadow('throwIfAborted', () => {
    throw reason;
  });
  // Listeners read the reason without the callback's knowledge: `fetch` leaves one behind even
  // after its response. They have all run by the next microtask.
  queueMicrotask(() => shadow('reason', reason));
}

/** @param value what the callback has returned under {@link watchSignal} */
export function isInDoubt(hold: Hold, value: unknown): boolean {
  return value === undefined && NOTICED.has(hold);
}

/**
 * Returns the error for a run in doubt, or `undefined` if the callback has finished.
 *
 * @param value what the callback has returned under {@link watchSignal}
 * @param remedy says how to go on with this run
 */
export function findDoubt(hold: Hold, value: unknown, remedy: string): HoldfastError | undefined {
  if (!isInDoubt(hold, value)) return undefined;
  const message =
    'the callback found its signal aborted and returned nothing, so its work may be unfinished. ' +
    `${remedy}. In the callback, throw for unfinished work, and return a value for finished work`;
  return new HoldfastError('run-in-doubt', `${escapeName(hold.name)}: ${message}`);
}

/** A callback can also learn of the abort in ways that nothing shows, as from a derived signal. */
export function warnIfInterrupted(hold: Hold): void {
  if (!isAborted(hold.signal)) return;
  const message =
    `${hold.name}: the function returned after its signal had aborted, so the run counts as ` +
    'finished. To stop early and be run again, throw: call signal.throwIfAborted()';
  warn('HOLDFAST_RETURNED_AFTER_ABORT', message);
}
