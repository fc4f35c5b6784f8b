import { expect, test } from 'vitest';
import type { EventEntry } from '../../../functions/fanout/entries.ts';
import type { StreamRecord } from '../../../functions/fanout/stream-record.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Membership } from '../../../lib/group/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { checkConsumer, type Fact } from '../../simulation/checkers/consumer.ts';
import { demand } from '../../simulation/checkers/verdict.ts';
import { ChangeScene, consume, describeMember } from './change-scene.ts';

const SEEDS = [1, 2, 3, 4, 5, 6];
const LEASE_MS = 3_000;

async function isTrueForAllSeeds(library: Library, play: (scene: ChangeScene) => Promise<boolean>) {
  for (const seed of SEEDS) if (!(await play(new ChangeScene(library, seed)))) return false;
  return true;
}

function isFollowed(table: readonly Fact[], believed: readonly Fact[]): boolean {
  const verdict = checkConsumer({ table, believed });
  if (verdict.ok) demand(verdict);
  return verdict.ok;
}

/** Checks one consumer that gets the events in order, and several that don't. */
async function canBeFollowed(scene: ChangeScene, records = scene.records): Promise<boolean> {
  const sent = await scene.fanOut(records);
  const deliveries = [sent, ...SEEDS.map(() => scene.scramble(sent))];
  return deliveries.every((entries) => isFollowed(scene.table, consume(entries)));
}

/** Processes with one id change their details, are cut off, leave, and replace each other. */
async function churn(scene: ChangeScene, id: string): Promise<void> {
  const { clock, random } = scene;
  for (let round = 0; round < 4; round += 1) {
    const { group, network } = scene.process();
    const membership = await group.join({ id, leaseMs: LEASE_MS });
    for (let step = random.integer(0, 3); step > 0; step -= 1) {
      if (random.chance(0.3)) {
        network.isolate();
        await sleep(clock, 3 * LEASE_MS);
        network.heal();
        await sleep(clock, 2 * LEASE_MS);
      }
      // Refused if an older process has just come back, and this one has yet to notice.
      await membership.update({ weight: step }).catch(() => undefined);
    }
    if (random.chance(0.5)) await membership.leave();
    await sleep(clock, random.pick([0, 500, 5_000]));
  }
}

async function contend(scene: ChangeScene): Promise<void> {
  const { holdfast } = scene.process();
  for (let round = 0; round < 3; round += 1) {
    const hold = await holdfast.lock('it').acquire();
    await sleep(scene.clock, scene.random.between(0, 2_000));
    await hold.release();
    const leadership = await holdfast.election('it').campaign('first');
    await leadership.proclaim('second');
    await leadership.resign();
  }
}

/** Lets a follower remove the dead while `work` runs, and for a while after it. */
async function runSwept(scene: ChangeScene, work: readonly Promise<unknown>[]): Promise<void> {
  await scene.clock.run(Promise.all([scene.process().group.follow(), ...work]));
  await scene.clock.advance(4 * LEASE_MS);
}

guarantee(
  'a consumer of events ends with the state of the table, and never goes back',
  {
    without: ['departure-repeats-a-number', 'leader-numbered-by-term', 'released-although-awaited'],
  },
  (library) =>
    isTrueForAllSeeds(library, async (scene) => {
      const limits = library.config(scene.process().holdfast, 'it');
      const publishing = [1, 2, 3].map((limit) => limits.publish({ limit }));
      const contending = [contend(scene), contend(scene), contend(scene)];
      await runSwept(scene, [churn(scene, 'a'), churn(scene, 'b'), ...contending, ...publishing]);
      return canBeFollowed(scene);
    }),
);

test('a consumer follows events without a sequence, also if later ones have one', async () => {
  const withoutPosition = (entry: EventEntry) => {
    const { sequence: _, changedAt: __, ...detail } = JSON.parse(entry.Detail);
    // The scene's facts name a free lock by its revision, which such an event doesn't have.
    return entry.DetailType === 'lock.released'
      ? entry
      : { ...entry, Detail: JSON.stringify(detail) };
  };
  const isUpheld = await isTrueForAllSeeds(await loadLibrary(), async (scene) => {
    await runSwept(scene, [churn(scene, 'a'), contend(scene), contend(scene)]);
    const sent = await scene.fanOut();
    return [sent.length, sent.length / 2].every((old) => {
      const entries = sent.map((entry, at) => (at < old ? withoutPosition(entry) : entry));
      return isFollowed(scene.table, consume(scene.scramble(entries)));
    });
  });
  expect(isUpheld).toBe(true);
});

guarantee(
  'a consumer follows a member through a rejoin, also if its rows have no base',
  { without: 'group-rejoins-share-numbers' },
  async (library) => {
    const scene = new ChangeScene(library, 1);
    const { group, network } = scene.process();
    const membership = await scene.clock.run(group.join({ id: 'a', leaseMs: LEASE_MS }));
    for (const weight of [2, 3, 4]) await scene.clock.run(membership.update({ weight }));
    network.isolate();
    await runSwept(scene, []);
    network.heal();
    await scene.clock.advance(4 * LEASE_MS);
    const withoutBase = (name: string, value: unknown) =>
      name === 'sequenceBase' ? undefined : value;
    const records: StreamRecord[] = JSON.parse(JSON.stringify(scene.records, withoutBase));
    expect(membership.state).toBe('joined');
    return canBeFollowed(scene, records);
  },
);

guarantee(
  'a consumer keeps the winner of two processes that take one id in the same moment',
  { without: 'group-rival-outranks-the-member' },
  async (library) => {
    const scene = new ChangeScene(library, 1);
    const join = () => scene.process({ latency: { fromMs: 5, toMs: 5 } }).group.join({ id: 'a' });
    await runSwept(scene, [join(), join()]);
    return isFollowed(scene.table, consume(await scene.fanOut(scene.records, { batchMax: 1 })));
  },
);

guarantee(
  'an event has the time of its change',
  { without: { 'event-dated-by-delivery': 'hasTimeOfChange' } },
  async (library) => {
    const scene = new ChangeScene(library, 1);
    await scene.clock.run(scene.process().group.join());
    const changedAt = Math.floor(scene.clock.wallMs() / 1_000) * 1_000;
    const [entry] = await scene.fanOut();
    if (entry === undefined) throw new Error('no event was sent');
    return {
      hasTimeOfChange: entry.Time.getTime() === changedAt,
      hasItInDetail: JSON.parse(entry.Detail).changedAt === changedAt,
    };
  },
);

/** Watches as the manual says, from a new process that stops at a random event, again and again. */
async function watchWithRestarts(scene: ChangeScene, believed: Fact[]): Promise<never> {
  const { clock, random } = scene;
  let cursor: string | undefined;
  while (true) {
    for await (const event of scene.process().group.watch({ cursor })) {
      if ('member' in event) {
        const isGone = event.type === 'left' || event.type === 'expired';
        const state = isGone ? undefined : describeMember(event.member);
        believed.push({ subject: `member ${event.member.id}`, state });
      } else {
        const subjects = new Set(believed.map(({ subject }) => subject));
        for (const subject of subjects) believed.push({ subject, state: undefined });
        for (const member of event.view.members) {
          believed.push({ subject: `member ${member.id}`, state: describeMember(member) });
        }
      }
      cursor = event.cursor;
      if ('member' in event && random.chance(0.5)) break;
    }
    await sleep(clock, random.between(0, 6_000));
  }
}

guarantee(
  'a watcher that restarts from its cursor ends with the members of the table',
  { without: 'group-cursor-between-events' },
  (library) =>
    isTrueForAllSeeds(library, async (scene) => {
      const { clock } = scene;
      const believed: Fact[] = [];
      void watchWithRestarts(scene, believed);
      const { group } = scene.process();
      for (let round = 0; round < 2; round += 1) {
        await clock.advance(8_000);
        const joining = ['a', 'b', 'c'].map((id) => group.join({ id }));
        const members: Membership[] = await clock.run(Promise.all(joining));
        await clock.advance(1_500);
        await clock.run(Promise.all(members.map((member) => member.leave())));
      }
      await clock.advance(20_000);
      return isFollowed(scene.table, believed);
    }),
);
