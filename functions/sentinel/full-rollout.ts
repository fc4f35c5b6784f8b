/** The mark by which a head says that its rollout has reached 100%. The fan-out reads it too. */

import { lengthOf } from '../../lib/config/rollout/rollout.ts';
import type { Rollout } from '../../lib/config/rows.ts';

/** Time after which every process runs the new version. The last steps may have 100% already. */
export function fullAfterMs({ steps }: Rollout): number {
  return lengthOf(steps.filter(({ percent }) => percent < 100));
}

/** True if the rollout will reach 100% by itself, and the head doesn't say yet that it has. */
export function awaitsFull(rollout: Rollout | undefined): rollout is Rollout {
  return rollout?.state === 'running' && rollout.pausedMs < fullAfterMs(rollout);
}

/**
 * Readers never count less than `pausedMs`. With only a new revision, a subscriber whose estimate
 * of the table's time is a second behind would read the old version, and get no further event.
 *
 * @param revision of the head that the mark replaces
 */
export function markFull(rollout: Rollout, revision: number): Rollout {
  const { changed } = rollout;
  // The author of the last resume counts only beside the head's own revision.
  const author = changed?.revision === revision && { ...changed, revision: revision + 1 };
  return { ...rollout, pausedMs: fullAfterMs(rollout), ...(author && { changed: author }) };
}
