import { expect, test } from 'vitest';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { Balancer, type PickedMember } from '../../../../lib/group/balancer/balancer.ts';
import type { GroupMember } from '../../../../lib/group/index.ts';
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { guarantee } from '../../../mutation/control.ts';
import { GroupStage } from '../../../support/features/groups.ts';
import { member } from '../member.ts';

const PICKS = 4_000;

/** Returns each member's part of the traffic, with `atOnce` requests under way. */
function trafficOf(balancer: Balancer, atOnce: number): Map<string, number> {
  const parts = new Map<string, number>();
  const open: PickedMember[] = [];
  for (let count = 0; count < PICKS; count += 1) {
    const pick = balancer.pick();
    parts.set(pick.member.id, (parts.get(pick.member.id) ?? 0) + 1 / PICKS);
    if (open.push(pick) >= atOnce) open.shift()?.done();
  }
  return parts;
}

/** Returns the ids that a caller tries if each attempt fails. */
function retriesOf(balancer: Balancer, attempts: number): string[] {
  const except: GroupMember[] = [];
  while (except.length < attempts) {
    const pick = balancer.pick({ except });
    pick.failed();
    except.push(pick.member);
  }
  return except.map(({ id }) => id);
}

test('a balancer follows weights, and retries reach every member, in random groups', () => {
  const runtime = runtimeOf(new GroupStage().process('a').holdfast);
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = new SeededRandom(seed);
    const others = Array.from({ length: random.integer(1, 8) }, (_, index) =>
      member(`m${index}`, {
        weight: random.pick([0, 0.5, 1, 3, 100]),
        zone: random.pick(['east', 'west']),
        state: random.chance(0.2) ? 'draining' : 'active',
      }),
    );
    const members = [member('first'), ...others];
    const strategy = random.pick(['two-choices', 'round-robin'] as const);
    const options = { strategy, zone: random.pick(['east', 'north']), outliers: { failures: 1 } };
    const balancer = new Balancer('it', () => members, runtime, options);
    const usable = members.filter(({ weight }) => weight > 0);
    const active = usable.filter(({ state }) => state === 'active');
    const near = active.filter(({ zone }) => zone === options.zone);
    const expected = near.length >= 2 ? near : active;
    const total = expected.reduce((sum, { weight }) => sum + weight, 0);
    const traffic = trafficOf(balancer, random.pick([1, 10, 200]));
    for (const each of members) {
      const part = expected.includes(each) ? each.weight / total : 0;
      const error = Math.abs((traffic.get(each.id) ?? 0) - part);
      expect(error, `seed ${seed}, ${each.id}`).toBeLessThanOrEqual(0.1 * Math.sqrt(part));
    }
    expect(retriesOf(balancer, usable.length).sort()).toEqual(usable.map(({ id }) => id));
  }
});

guarantee(
  'a balancer spares a canary, and leaves a zone whose members have all failed',
  {
    without: {
      'balancer-prefers-the-idle-canary': 'sparesCanary',
      'balancer-stays-in-a-failed-zone': 'leavesFailedZone',
    },
  },
  async (library) => {
    const stage = new GroupStage(library);
    const process = stage.process('a');
    await stage.enters(process, { id: 'main', zone: 'east', weight: 100 });
    await stage.enters(process, { id: 'canary', zone: 'east' });
    await stage.enters(process, { id: 'far', zone: 'west' });
    await stage.sees(process);
    const balancer = stage.group(process).balancer({ zone: 'east' });
    const canary = trafficOf(balancer, 10).get('canary') ?? 0;
    return {
      canaryGetsTraffic: canary > 0.005,
      sparesCanary: canary < 0.015,
      leavesFailedZone: retriesOf(balancer, 3).includes('far'),
    };
  },
);
