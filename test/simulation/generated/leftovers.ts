import { labelOf, rowOf } from '../../../lib/core/hold/row/rows.ts';
import { stringOf } from '../../../lib/core/table/attribute.ts';
import { DEFAULT_LEASE_MS_MAX, NEVER } from './lifetimes.ts';
import { PERMITS, type Resource, SLOTS } from './program.ts';
import { open, rowsBehind } from './resources.ts';
import type { World } from './world.ts';

/** The manual allows a lock to lie unused for the longest lease and this. */
const SLACK_MS = 15_000;

/** Checks that processes which nothing disturbed have left no entry in the table. */
export async function checkEntries(world: World): Promise<void> {
  const untidy = world.spans.filter((span) => !span.hasEndedInPeace);
  const excused = new Set(untidy.map(({ instance }) => instance.host.label));
  for (const { label, troubledAtMs } of world.hosts) if (troubledAtMs !== NEVER) excused.add(label);
  for (const resource of usedRows(world)) {
    const { holders } = await open(world.library, world.auditor, resource).explain();
    // An export stays until its lease is over, and so does one that an adopter has put back.
    const held = world.lastExport === undefined ? holders.map(({ label }) => label) : [];
    const label = held.find((each) => !excused.has(each));
    if (label === undefined) continue;
    world.verdict.fail('leftovers', `${label} has left an entry in the row of '${resource}'`);
  }
  // Read the queues from the table, because `explain()` hides an entry after a minute of silence.
  for (const item of world.table.engine.tables.itemsOf('memory')) {
    const key = stringOf(item.pk);
    if (!('free' in item) || /#(once|schedule)#/.test(key)) continue;
    for (const label of rowOf(item).queue.map(({ id }) => labelOf(id))) {
      if (excused.has(label)) continue;
      world.verdict.fail('leftovers', `${label} has left an entry in the queue of ${key}`);
    }
  }
}

/** Checks that a newcomer gets all of everything, while the services live on. */
export async function checkProgress(world: World): Promise<void> {
  const leasesMs = world.hosts.map(({ actor }) => actor.leaseMs ?? DEFAULT_LEASE_MS_MAX);
  const timeoutMs = Math.max(...leasesMs) + SLACK_MS;
  const probes = new Map<string, () => Promise<unknown>>();
  for (const resource of usedRows(world)) {
    probes.set(`the row of '${resource}'`, () => takeAll(world, resource, timeoutMs));
  }
  for (const key of world.usedKeys) {
    probes.set(`once '${key}'`, () => getResult(world, key, timeoutMs));
  }
  const results = [...probes].map(([what, probe]) =>
    probe().catch((error: unknown) => {
      world.verdict.fail('leftovers', `${what} is blocked after all work has ended: ${error}`);
    }),
  );
  await world.table.clock.run(Promise.all(results));
}

function usedRows({ usedResources }: World): ReadonlySet<Resource> {
  return new Set([...usedResources].flatMap(rowsBehind));
}

/**
 * A run whose caller has given up may still be storing its error. A newcomer that waits for it gets
 * that error, as the manual says, and its next call must succeed.
 */
function getResult(world: World, key: string, timeoutMs: number): Promise<unknown> {
  const call = () => world.library.once(world.auditor, key, () => -1, { timeoutMs });
  return call().catch((error: unknown) => {
    if (!world.jobRuns.hasThrown(`once '${key}'`, error)) throw error;
    world.verdict.count('newcomer waits for a failed run');
    return call();
  });
}

async function takeAll(world: World, resource: Resource, timeoutMs: number): Promise<unknown> {
  const { library, auditor, verdict } = world;
  if (resource === 'permit') {
    const pool = library.semaphore(auditor, 'pool', { permits: PERMITS });
    return pool.acquire({ permits: PERMITS, timeoutMs });
  }
  const acquire = () => open(library, auditor, resource).acquire({ leaseMs: undefined, timeoutMs });
  if (resource !== 'slot') return acquire();
  const endMs = verdict.nowMs + timeoutMs;
  // Slots have no queue to wait in.
  for (let taken = 0; taken < SLOTS;) {
    try {
      await acquire();
      taken += 1;
    } catch (error) {
      if (verdict.nowMs > endMs) throw error;
      await new Promise<void>((resolve) => world.after(2_000, resolve));
    }
  }
  return undefined;
}
