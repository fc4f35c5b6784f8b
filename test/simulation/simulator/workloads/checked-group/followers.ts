import type { Balancer, Group } from '../../../../../lib/group/index.ts';
import type { SimulatedClient } from '../../client.ts';
import { type Findings, healthOf } from './record.ts';

const KEYS = Array.from({ length: 20 }, (_, index) => `key-${index}`);

/** A process that follows the group, and is its member `id`. */
export interface Follower {
  readonly id: string;
  readonly client: SimulatedClient;
  readonly images: Group;
  readonly servers: Balancer;
}

/** Demands that all followers know which of them are sick, avoid those, and agree on owners. */
export function judgeFollowers(
  followers: readonly Follower[],
  sickIds: ReadonlySet<string>,
  findings: Findings,
): void {
  const ownersSeen = new Set<string>();
  for (const { client, images, servers } of followers) {
    for (const { id } of followers) {
      const member = images.current?.members.find((each) => each.id === id);
      const shown = member === undefined ? 'missing' : healthOf(member);
      const expected = sickIds.has(id) ? 'sick' : 'healthy';
      findings.demand(
        shown === expected,
        'wrong-health',
        `${client.name} takes the ${expected} ${id} for ${shown}`,
      );
    }
    const owners = KEYS.map((key) => servers.owner(key).id);
    ownersSeen.add(owners.join());
    const picked = KEYS.map(() => {
      using pick = servers.pick();
      return pick.member.id;
    });
    const usedSick = [...owners, ...picked].find((id) => sickIds.has(id));
    // If all members are sick, balancers use them all.
    const isAllowed = usedSick === undefined || sickIds.size === followers.length;
    findings.demand(isAllowed, 'sick-used', `${client.name} sends requests to ${usedSick}`);
  }
  findings.demand(ownersSeen.size === 1, 'owners-differ', [...ownersSeen].join(' and '));
}
