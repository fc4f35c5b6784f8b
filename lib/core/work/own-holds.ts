import type { Hold } from '../hold/hold.ts';
import { Callback } from '../scope/callback.ts';

type IsWanted = (hold: Hold) => boolean;

/** Returns the holds that the running code already has through `using`, among the wanted ones. */
export function holdsAround(isWanted: IsWanted, around = Callback.around<Hold>()): readonly Hold[] {
  const holds = new Set(around.flatMap((callback) => callback.holds));
  return [...holds].filter((hold) => hold.ended === undefined && isWanted(hold));
}

/** Returns the holds that haven't ended, each as the hold that it was last converted into. */
export function stillHeld(holds: readonly Hold[]): readonly Hold[] {
  return holds.map(({ state }) => state.latest).filter(({ ended }) => ended === undefined);
}

/**
 * Finds room for a request beside the holds of the same resource that the running code already has.
 * If only functions that have ended are in the way, their holds stop waiting for the request: had
 * they awaited it, it would have been refused, so it doesn't rely on them.
 *
 * @returns false if the request would wait for itself
 */
export function avoidSelfDeadlock<Room>(
  isWanted: IsWanted,
  findBeside: (own: readonly Hold[]) => Room | false,
): Room | false {
  const around = Callback.around<Hold>();
  const now = findBeside(holdsAround(isWanted, around));
  if (now !== false) return now;
  const running = around.filter(({ hasSettled }) => !hasSettled);
  const later = findBeside(holdsAround(isWanted, running));
  if (later === false) return false;
  for (const outer of around) {
    if (outer.hasSettled && outer.holds.some(isWanted))
      for (const call of around) outer.letGo(call);
  }
  return later;
}
