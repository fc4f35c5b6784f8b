import type { Holdfast } from '../../../lib/api/holdfast.ts';
import { chainOf } from '../../../lib/config/chain.ts';
import {
  describeIneffectiveRollback,
  hasSameContent,
} from '../../../lib/config/publish/ineffective-rollback.ts';
import { predecessorOf, standing } from '../../../lib/config/rollout/rollout.ts';
import type { Head } from '../../../lib/config/rows.ts';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';

/**
 * Returns a warning if a rollback to the version `to` would change nothing. Only reads.
 *
 * @param seen the head, if the caller has just read it
 */
export async function checkRollback(
  holdfast: Holdfast,
  name: string,
  to: number,
  seen?: Head,
): Promise<string | undefined> {
  const chain = chainOf(runtimeOf(holdfast), name);
  const head = seen ?? (await chain.freshHead());
  const newest = await chain.version(head);
  if (newest === undefined) return undefined;
  // The usual target is already in the cache, whereas `find` always sends a query.
  const previous = predecessorOf(newest, head);
  const target = await (previous.version === to ? chain.version(previous) : chain.find(to, head));
  if (target === undefined || !hasSameContent(target, newest)) return undefined;
  // If the newest version's rollout was aborted, readers have an older version. Publishing the
  // newest content again then does change what they get.
  const replaced = await chain.version(standing(head));
  if (replaced === undefined || !hasSameContent(target, replaced)) return undefined;
  return describeIneffectiveRollback(chain, { head, replaced, to });
}
