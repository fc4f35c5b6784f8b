import { type PartitionWork, partitions } from '../../../lib/api/sharing.ts';
import type { Holdfast } from '../../../lib/index.ts';
import { procedure } from './procedure.ts';

const MAILBOXES = Array.from({ length: 12 }, (_, id) => id);

procedure(
  'a change of the number of partitions gives no mailbox two readers',
  {
    // Plays docs/share-work.md, "Change the number of partitions".
    faults: {},
    slowMs: 10_000,
    controls: [
      { variation: 'deploys one by one', violation: 'a mailbox has two readers' },
      { variation: 'rolls back one by one', violation: 'a mailbox has two readers' },
    ],
  },
  async ({ world, person, varies }) => {
    const read = new Set<number>();
    const start = (count: number): Holdfast => {
      const { holdfast } = world.table.process(`reader-${world.nowMs}-${fleet.length}`);
      const work: PartitionWork = async (hold, partition) => {
        const own = MAILBOXES.filter((id) => id % count === partition);
        world.check(!own.some((id) => read.has(id)), 'a mailbox has two readers');
        for (const id of own) read.add(id);
        await hold.whenEnded();
        for (const id of own) read.delete(id);
      };
      void partitions(holdfast, 'mailboxes', work, { count });
      return holdfast;
    };
    const fleet: Holdfast[] = [];
    const deploy = (count: number) => async () => {
      const old = fleet.splice(0);
      if (!varies(count === 4 ? 'deploys one by one' : 'rolls back one by one')) {
        await Promise.all(old.map((holdfast) => holdfast.close()));
      }
      for (const index of [0, 1]) {
        fleet.push(start(count));
        await person.hesitate();
        await old[index]?.close();
      }
    };
    await deploy(2)();
    await person.follow([{ run: deploy(4), undo: deploy(2) }]);
    await world.sleep(10_000);
    world.check(read.size === MAILBOXES.length, 'a mailbox has no reader');
  },
);
