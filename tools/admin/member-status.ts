import type { GroupMember, MemberState } from '../../lib/group/rows.ts';

export type MemberStatus = MemberState | 'unhealthy';

/** Tells an operator whether a `draining` member fails its check, or shuts down. */
export function statusOf({ state, unhealthy }: GroupMember): MemberStatus {
  return unhealthy ? 'unhealthy' : state;
}
