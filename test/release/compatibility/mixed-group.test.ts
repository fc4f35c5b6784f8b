import { describe, expect, test } from 'vitest';
import type { Balancer } from '../../../lib/group/index.ts';
import { GroupStage, Told } from '../../support/features/groups.ts';
import { allowWarning } from '../../support/stage/warnings.ts';
import { load, RELEASED } from './releases.ts';

const KEYS = Array.from({ length: 100 }, (_, index) => `photo/${index}`);

function ownersOf(servers: Balancer): string[] {
  return KEYS.map((key) => servers.owner(key).id);
}

/** Returns the ids of the members that get requests or own keys. */
function usedBy(servers: Balancer): string[] {
  const picked = KEYS.map(() => {
    using pick = servers.pick();
    return pick.member.id;
  });
  return [...new Set([...picked, ...ownersOf(servers)])].sort();
}

describe('followed and swept by the latest release alone', () => {
  const previous = { Holdfast: load(RELEASED, '').Holdfast };
  const { group } = load(RELEASED, '/group');

  test('members with rare heartbeats stay, and a dead one goes within 40 seconds', async () => {
    const stage = new GroupStage();
    const [a, b] = await stage.processes('a', 'b');
    for (const each of [a, b]) await stage.enters(each, { leaseMs: 30_000, heartbeatMs: 20_000 });
    const watcher = stage.process('watcher', { library: previous });
    const told = new Told(group(watcher.holdfast, 'it').watch());
    await stage.advance(300_000);
    expect(told.words).toEqual(['snapshot']);
    await stage.next(a, 'beat');
    a.die();
    await stage.advance(40_000);
    expect(told.words).toEqual(['snapshot', 'expired a']);
  });
});

describe('followed by the latest release and by this release', () => {
  const { Holdfast, group } = load(RELEASED, '', '/group');

  test('both avoid a member that fails its check, and agree on owners', async () => {
    allowWarning('HOLDFAST_CHECK_FAILING');
    const stage = new GroupStage();
    let sick: readonly string[] = [];
    const [a, b, c] = await stage.processes('a', 'b', 'c');
    const enter = (each: typeof a) =>
      stage.enters(each, { check: () => !sick.includes(each.label) });
    await enter(a);
    await enter(b);
    const last = await enter(c);
    const earlier = group(stage.process('earlier', { library: { Holdfast } }).holdfast, 'it');
    const today = stage.group(stage.process('today'));
    await stage.run(Promise.all([earlier.follow(), today.follow()]));
    const balancers = { earlier: earlier.balancer(), today: today.balancer() };
    const expectUsed = async (...ids: string[]) => {
      await stage.advance(20_000);
      expect(usedBy(balancers.earlier)).toEqual(ids);
      expect(usedBy(balancers.today)).toEqual(ids);
      expect(ownersOf(balancers.earlier)).toEqual(ownersOf(balancers.today));
    };

    await expectUsed('a', 'b', 'c');
    sick = ['a'];
    await expectUsed('b', 'c');
    sick = ['a', 'b', 'c'];
    await expectUsed('a', 'b', 'c');
    // Only this release can tell the member that shuts down from the sick ones.
    void last.drain(30_000);
    await expectUsed('a', 'b', 'c');
    sick = ['b'];
    await expectUsed('a');
  });
});
