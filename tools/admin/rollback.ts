import type { Holdfast } from '../../lib/api/holdfast.ts';
import { chainOf } from '../../lib/config/chain.ts';
import {
  describeIneffectiveRollback,
  hasSameContent,
} from '../../lib/config/ineffective-rollback.ts';
import { standing } from '../../lib/config/rollout.ts';
import { runtimeOf } from '../../lib/runtime/runtime.ts';

/** Returns a warning if a rollback to the version `to` would change nothing. Only reads. */
export async function checkRollback(
  holdfast: Holdfast,
  name: string,
  to: number,
): Promise<string | undefined> {
  const chain = chainOf(runtimeOf(holdfast), name);
  const head = await chain.freshHead();
  // After an aborted rollout, the newest version and the version in effect differ. A rollback to
  // either of them is a deliberate choice between the two, so the target must equal both.
  const [target, newest, replaced] = await Promise.all([
    chain.find(to, head),
    chain.version(head),
    chain.version(standing(head)),
  ]);
  if (target === undefined || newest === undefined || replaced === undefined) return undefined;
  if (!hasSameContent(target, newest) || !hasSameContent(target, replaced)) return undefined;
  return describeIneffectiveRollback(chain, { head, replaced, to });
}
