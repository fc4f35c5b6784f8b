import { beforeEach, test } from 'vitest';
import { expectKept, guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { GroupStage } from '../../../support/features/groups.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

beforeEach(() => allowWarning(/can't rejoin|throttl/));

/** Servers with the default intervals, and a reader. No process follows their group. */
async function startFleet(library: Library, size = 3) {
  const stage = new GroupStage(library);
  const servers = Array.from({ length: size }, (_, index) => stage.process(`s${index}`));
  for (const server of servers) await stage.enters(server, { leaseMs: 15_000 });
  await stage.advance(12_000);
  const countMembers = async ({ holdfast }: Process): Promise<number> =>
    (await stage.run(library.group(holdfast, 'it').view({ timeoutMs: 1_000 }))).members.length;
  return { stage, servers, reader: stage.process('reader', { mode: 'lambda' }), countMembers };
}

/** Returns a function that lets the writes through again. */
function failWrites(
  processes: readonly Process[],
  reason: 'throttled' | 'unavailable' = 'throttled',
): () => void {
  let isFailing = true;
  for (const { network } of processes) {
    network.onEvery(
      { kind: 'reject', reason },
      ({ operation }) => isFailing && !/get|query/i.test(operation),
    );
  }
  return () => {
    isFailing = false;
  };
}

async function viewWhileWritesFail(
  library: Library,
  reason: 'throttled' | 'unavailable',
  size: number,
) {
  const { stage, servers, reader, countMembers } = await startFleet(library, size);
  const cold = stage.process('cold', { mode: 'lambda' });
  await countMembers(reader);
  failWrites([...servers, reader, cold], reason);
  const counts: number[] = [];
  while (counts.length < (size < 64 ? 20 : 7)) {
    await stage.advance(3_000);
    counts.push(await countMembers(reader));
  }
  return {
    warmReaderHasSome: !counts.includes(0),
    coldReaderHasAll: (await countMembers(cold)) === size,
  };
}

for (const [reason, size] of [
  ['throttled', 1],
  ['throttled', 3],
  ['unavailable', 3],
] as const) {
  guarantee(
    `view() keeps a group of ${size} while all writes are ${reason}`,
    { without: { 'group-emptied-by-failing-writes': 'coldReaderHasAll' } },
    (library) => viewWhileWritesFail(library, reason, size),
  );
}

test('view() keeps a group of 64 while all writes are throttled', {
  timeout: 120_000,
}, async () => {
  await expectKept(viewWhileWritesFail(await loadLibrary(), 'throttled', 64));
});

guarantee(
  'after failing writes, members get the grace period to rejoin, and no longer',
  { without: { 'failing-writes-start-no-grace': 'keptAtFirst' } },
  async (library) => {
    const { stage, servers, reader, countMembers } = await startFleet(library);
    for (const server of servers) server.die();
    const recover = failWrites([reader]);
    await stage.advance(30_000);
    await countMembers(reader);
    recover();
    await stage.advance(2_000);
    const keptAtFirst = (await countMembers(reader)) > 0;
    await stage.advance(15_000);
    return { keptAtFirst, droppedLater: (await countMembers(reader)) === 0 };
  },
);

guarantee(
  'failing writes bring back no member that had died before them',
  { without: 'long-dead-member-returns' },
  async (library) => {
    const { stage, servers, reader, countMembers } = await startFleet(library);
    servers[0]?.die();
    await stage.advance(30_000);
    failWrites([...servers, reader]);
    await stage.advance(30_000);
    return (await countMembers(reader)) === 2;
  },
);

guarantee(
  'a reader whose writes fail drops a dead member while others have a lease',
  { without: 'dead-member-kept-beside-living' },
  async (library) => {
    const { stage, servers, reader, countMembers } = await startFleet(library);
    servers[0]?.die();
    failWrites([reader]);
    await stage.advance(6_000);
    // The other leases now end five seconds after that of the dead member.
    failWrites(servers);
    await stage.advance(10_000);
    return (await countMembers(reader)) === 2;
  },
);

guarantee(
  'a sweep that is only slow keeps no dead members',
  { without: 'dead-group-kept-on-a-slow-table' },
  async (library) => {
    const { stage, servers, reader, countMembers } = await startFleet(library);
    for (const server of servers) server.die();
    stage.travelMs = 150;
    await stage.advance(30_000);
    return (await countMembers(reader)) === 0;
  },
);
