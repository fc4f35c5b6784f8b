import { expect, test } from 'vitest';
import { GroupStage } from '../../../../support/features/groups.ts';

const LEASE_MS = 15_000;
const MINUTES = 10;

/** Write units per second of processes that are in one group and hold three locks each. */
async function unitsPerSecond(size: number): Promise<number> {
  const stage = new GroupStage();
  const processes = await stage.processes(...Array.from({ length: size }, (_, at) => `p${at}`));
  for (const process of processes) {
    await stage.enters(process, { leaseMs: LEASE_MS });
    const locks = ['a', 'b', 'c'].map((name) => process.holdfast.lock(`${process.label}/${name}`));
    await stage.run(Promise.all(locks.map((lock) => lock.acquire())));
  }
  // Wait until all locks are bound to the members' heartbeats.
  await stage.advance(LEASE_MS);
  stage.ledger.clear();
  await stage.advance(MINUTES * 60_000);
  return stage.ledger.bill().writeUnits / (MINUTES * 60);
}

test('a thousand processes in a group, each with locks, use 200 units per second', async () => {
  const [few, more] = [await unitsPerSecond(5), await unitsPerSecond(20)];
  // The cost per process doesn't depend on their number.
  expect(more / 20).toBeCloseTo(few / 5, 2);
  expect((1_000 * more) / 20).toBeLessThanOrEqual(200);
  expect((1_000 * more) / 20).toBeGreaterThan(190);
});
