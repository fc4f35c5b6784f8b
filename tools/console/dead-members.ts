import type { GroupView, Overview } from '../admin/scan/overview.ts';

/** Gives dead members the details, such as the address, that their removal has erased since `before`. */
export function restoreDeadMembers(before: Overview | undefined, after: Overview): Overview {
  const seen = before?.groups.flatMap(({ members, dead }) => [...members, ...dead]) ?? [];
  const details = new Map(seen.map((member) => [member.incarnation, member]));
  const restore = (group: GroupView): GroupView => ({
    ...group,
    dead: group.dead.map((member) => ({ ...details.get(member.incarnation), ...member })),
  });
  return { ...after, groups: after.groups.map(restore) };
}
