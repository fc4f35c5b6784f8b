import { expect } from 'vitest';
import type { GroupView } from '../../../../lib/group/index.ts';
import { DAY_MS, feature, MINUTE_MS, type Reader } from '../feature.ts';

const MEMBER = { id: 'a/1', address: 'host:80', zone: 'z', weight: 2, meta: { v: [1] } };
const LEASE = { leaseMs: 30_000 };

/** Shows the killed members while their leases last, and then only a new one. */
async function replaceMembers(reader: Reader, name: string, before: GroupView): Promise<void> {
  const { library, holdfast, isFresh, sleep } = reader;
  const group = library.group(holdfast, name);
  if (isFresh) expect((await group.view()).members).toMatchObject(before.members);
  await group.follow();
  await group.join({ id: MEMBER.id, address: 'host:81' });
  await sleep(2 * MINUTE_MS);
  const { members, revision } = await group.view();
  expect(members).toMatchObject([{ id: MEMBER.id, address: 'host:81' }]);
  expect(revision).toBeGreaterThan(before.revision);
}

/** Followers share their reads through caches, of one kind from 24 members, and another from 64. */
function largeGroup(size: number) {
  const name = `fleet-${size}`;
  return feature({
    async write({ library, start, sleep }) {
      const open = (label: string) => library.group(start(`${name}-${label}`).holdfast, name);
      const servers = open('servers');
      for (let id = 1; id < size; id += 1) await servers.join({ id: `${id}`, ...LEASE });
      for (const label of ['a', 'b', 'c']) await open(label).follow();
      await sleep(30_000);
      await servers.join({ id: 'last', ...LEASE });
      await sleep(30_000);
      const { members, revision } = await servers.view();
      return { revision, members: members.map(({ id }) => ({ id })) } as unknown as GroupView;
    },
    open: (reader, view) => replaceMembers(reader, name, view),
  });
}

export const GROUPS = {
  'members that are active, draining, and gone': feature({
    async write({ library, start, sleep, awaitLastSecond }) {
      const open = (label: string) => library.group(start(label).holdfast, 'servers');
      await open('active').join({ ...MEMBER, ...LEASE });
      void (await open('draining').join({ id: 'b', ...LEASE })).drain(DAY_MS);
      const [watcher, leaving] = [open('watcher'), await open('left').join({ id: 'c' })];
      await watcher.follow();
      await sleep(MINUTE_MS);
      await leaving.leave();
      await awaitLastSecond();
      await (await open('brief').join({ id: 'd' })).leave();
      return open('viewer').view();
    },
    open: (reader, view) => replaceMembers(reader, 'servers', view),
  }),

  'a member that fails its check': feature({
    async write({ library, start, sleep }) {
      const group = library.group(start('sick').holdfast, 'checked');
      let isHealthy = true;
      await group.join({ ...MEMBER, ...LEASE, check: () => isHealthy });
      isHealthy = false;
      await sleep(MINUTE_MS);
      return group.view();
    },
    open: (reader, view) => replaceMembers(reader, 'checked', view),
  }),

  'a group of 24 members': largeGroup(24),
  'a group of 64 members': largeGroup(64),
};
