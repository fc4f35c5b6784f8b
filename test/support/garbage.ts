import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { yieldToEventLoop } from '../../lib/core/util/event-loop.ts';

let collect: (() => void) | undefined;

/** Frees all that nothing refers to, so that a `WeakRef` shows what is still in memory. */
export async function collectGarbage(): Promise<void> {
  // A `WeakRef` keeps its target until the end of the job in which it was used.
  await yieldToEventLoop();
  collectNow();
}

/** For a test that must measure at an exact moment. */
export function collectNow(): void {
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc') as () => void;
  }
  collect();
}

/** So many collections in a row must free nothing more. */
const STABLE_ROUNDS = 3;

/**
 * Collects garbage until the number of targets that are still in memory is stable. One collection
 * can leave some: a finalizer, or a task of the compiler, may hold an object until a later turn.
 */
export async function collectUntilStable(references: readonly WeakRef<object>[]): Promise<void> {
  let kept = references.length;
  // The count can only fall, so the loop ends.
  for (let stable = 0; stable < STABLE_ROUNDS && kept > 0;) {
    await collectGarbage();
    const before = kept;
    kept = references.filter((reference) => reference.deref() !== undefined).length;
    stable = kept === before ? stable + 1 : 0;
  }
}
