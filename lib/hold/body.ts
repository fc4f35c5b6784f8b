import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '../util/clock.ts';
import { HoldEndedError, isHoldfastError } from '../util/errors.ts';
import type { HeldRow } from './held-row.ts';
import type { Hold } from './hold.ts';
import { keepProcessAlive } from './keep-alive.ts';

/** Holds whose `using` callbacks the running code was called from. */
const AROUND = new AsyncLocalStorage<readonly Hold[]>();

/** Returns the holds of a row that the running code already has through `using`. */
export function holdsAround(row: HeldRow): readonly Hold[] {
  const holds = AROUND.getStore() ?? [];
  return holds.filter((hold) => hold.grant.row === row && hold.ended === undefined);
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
 * Runs `body` and then releases the hold, whether the body succeeded or not. Keeps the process
 * alive until then. Does not wait for the release of a hold that was lost.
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
  const around = [...(AROUND.getStore() ?? []), ...parts];
  try {
    const result = await AROUND.run(around, () => body(hold));
    // The body itself may have released a hold, or converted it into another one.
    const kept = parts.filter(({ ended }) => ended?.reason !== 'released');
    for (const part of kept) if (part.ended?.reason !== 'converted') part.throwIfEnded();
    // For a converted hold, this only shows a loss that the conversion has found.
    await Promise.all(kept.map(releaseOrThrow));
    return result;
  } finally {
    const isHeld = hold.remainingMs() > 0;
    const released = hold.release();
    if (isHeld) await released;
    alive.cancel();
  }
}

/** @throws `hold-ended` if the response to the release shows that the hold had ended before */
async function releaseOrThrow(hold: Hold): Promise<void> {
  const { outcome } = await hold.release();
  const { loss } = hold.grant;
  if (outcome !== 'lost' || loss === undefined) return;
  throw new HoldEndedError(hold.name, hold.token, loss.reason, loss.detail);
}
