/** A process that is a member and a holder at once, on one heartbeat. */
import { expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { GroupStage, LEASE_MS } from '../../../support/features/groups.ts';

async function memberWithLock(library?: Library) {
  const stage = new GroupStage(library);
  const [a, b] = await stage.processes('a', 'b');
  const membership = await stage.enters(a, { leaseMs: 5 * LEASE_MS });
  const hold = await stage.run(a.holdfast.lock('it').acquire({ leaseMs: 5 * LEASE_MS }));
  await stage.advance(10 * LEASE_MS);
  await stage.next(a, 'beat');
  return { stage, a, b, membership, hold };
}

type Scene = Awaited<ReturnType<typeof memberWithLock>>;

const abandon = ({ hold }: Scene) => hold.state.abandon();

function jump({ a, hold }: Scene) {
  a.clock.stepWall(60_000);
  expect(hold.ended).toBeDefined();
}

for (const [how, steps, without] of [
  ['is left to its lease', [abandon], 'session-ends-under-promised-time'],
  ['is lost by a clock jump', [jump], 'session-ends-after-a-clock-jump'],
  ['is left to its lease before a clock jump', [abandon, jump], 'session-ends-after-a-clock-jump'],
] as const) {
  guarantee(
    `a lock that ${how} keeps its promised time when its member leaves`,
    { without },
    async (library) => {
      const scene = await memberWithLock(library);
      const { stage, b, membership, hold } = scene;
      const promisedUntilMs = stage.clock.monotonicMs() + hold.remainingMs();
      for (const step of steps) step(scene);
      await stage.run(membership.leave());
      expect(stage.members()).toEqual([]);
      await stage.run(b.holdfast.lock('it').acquire());
      return stage.clock.monotonicMs() >= promisedUntilMs;
    },
  );
}

test.each<[string, (scene: Scene) => Promise<unknown>]>([
  ['is released', ({ stage, hold }) => stage.run(hold.release())],
  ['has expired', ({ stage }) => stage.advance(5 * LEASE_MS)],
])('a member deletes its row after a lock that was left to its lease %s', async (_, end) => {
  const scene = await memberWithLock();
  abandon(scene);
  await end(scene);
  await scene.stage.run(scene.membership.leave());
  expect(scene.stage.memberRows()).toEqual([]);
});

for (const [lost, without] of [
  ['both-ways', { 'failed-leave-is-not-repeated': 'isUnlisted' }],
  ['answers-only', { 'repeated-leave-is-not-announced': 'isAnnounced' }],
] as const) {
  guarantee(
    `a holder that has left in an outage is unlisted, and keeps its lock: ${lost}`,
    { without },
    async (library) => {
      const { stage, a, b, membership, hold } = await memberWithLock(library);
      const revision = stage.head()?.revision;
      a.network.isolate(lost);
      expect(await stage.run(membership.leave())).toMatchObject({ outcome: 'unknown' });
      a.network.heal();
      await stage.advance(LEASE_MS);
      const isUnlisted = stage.members().length === 0;
      const isAnnounced = stage.head()?.revision !== revision;
      await stage.advance(10 * LEASE_MS);
      expect(hold.ended).toBeUndefined();
      expect(await stage.run(b.holdfast.lock('it').isHeld())).toBe(true);
      return { isUnlisted, isAnnounced };
    },
  );
}

test('a departure is repeated until it succeeds, and no longer', async () => {
  const { stage, a, membership } = await memberWithLock();
  a.isCutOff = (name) => name === 'left';
  await stage.run(membership.leave());
  await stage.advance(10 * LEASE_MS);
  expect(stage.members()).toEqual(['a']);
  a.isCutOff = () => false;
  await stage.advance(2 * LEASE_MS);
  expect(stage.members()).toEqual([]);
  const attempts = a.count('left');
  await stage.advance(10 * LEASE_MS);
  expect(a.count('left')).toBe(attempts);
});
