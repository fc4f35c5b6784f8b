import { describe, expect, test } from 'vitest';
import * as recipes from '../../../lib/api/recipes.ts';
import { slots } from '../../../lib/naming/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { HoldStage } from '../../support/holds.ts';

const REPEATABLE = { repeatable: true };

/** Exports two of three permits for an hour. */
async function exportPermits(library = { ...recipes, VirtualTable }) {
  const table = new library.VirtualTable();
  const { clock } = table;
  const step = () => table.process('step');
  const scans = library.semaphore(step().holdfast, 'scans', { permits: 3 });
  const hold = await clock.run(scans.acquire({ permits: 2 }));
  const json = JSON.stringify(await clock.run(library.exportHold(hold, { leaseMs: 3_600_000 })));
  const exported: recipes.ExportedPermits = JSON.parse(json);
  return {
    clock,
    step,
    adopt: (options: recipes.AdoptOptions = {}, { holdfast } = step()) =>
      clock.run(library.adopt(holdfast, exported, options)),
    release: () => clock.run(library.releaseExport(step().holdfast, exported)),
    isReserved: async () => !(await clock.run(scans.tryAcquire({ permits: 3 }))).acquired,
  };
}

describe('exported permits', () => {
  test('belong to a plain adopter alone', async () => {
    const { adopt, release, isReserved, clock } = await exportPermits();
    const hold = await adopt();
    await expect(adopt(REPEATABLE)).rejects.toMatchObject({ code: 'export-stale' });
    await release();
    expect([hold.units, await isReserved()]).toEqual([2, true]);
    await clock.run(hold.release());
    expect(await isReserved()).toBe(false);
  });

  test('can be released twice, without effect on the next holder', async () => {
    const { adopt, release, isReserved } = await exportPermits();
    await release();
    expect(await isReserved()).toBe(false);
    await release();
    expect(await isReserved()).toBe(true);
    await expect(adopt(REPEATABLE)).rejects.toMatchObject({ code: 'export-stale' });
  });

  test('stay reserved between repeatable adoptions, until the export expires', async () => {
    const { adopt, isReserved, clock } = await exportPermits();
    const first = await adopt(REPEATABLE);
    await expect(adopt()).rejects.toMatchObject({ code: 'export-stale' });
    expect(await clock.run(first.release())).toEqual({ outcome: 'released' });
    expect(await isReserved()).toBe(true);
    const second = await adopt(REPEATABLE);
    expect(second.token).toBeGreaterThan(first.token);
    await clock.run(second.release());
    await clock.advance(3_610_000);
    await expect(adopt(REPEATABLE)).rejects.toMatchObject({ code: 'export-stale' });
    expect(await isReserved()).toBe(false);
  });

  test.each([1_000, 60_000])('survive adopters that crash after %i ms', async (workMs) => {
    const { adopt, release, isReserved, clock, step } = await exportPermits();
    for (const process of [step(), step()]) {
      await adopt(REPEATABLE, process);
      await clock.advance(workMs);
      process.clock.stop();
      await expect(release()).rejects.toMatchObject({ code: 'export-busy' });
      await clock.advance(20_000);
      expect(await isReserved()).toBe(true);
    }
    await release();
    expect(await isReserved()).toBe(false);
  });
});

test('an adopted slot has the number of the exported one', async () => {
  const table = new VirtualTable();
  const shards = slots(table.process('first').holdfast, 'shards', { size: 4 });
  await table.clock.run(shards.acquire());
  const exported = await table.clock.run(shards.acquire().then((slot) => recipes.exportHold(slot)));
  const slot = await table.clock.run(recipes.adopt(table.process('next').holdfast, exported));
  expect(slot.number).toBe(1);
  expect(await table.clock.run(shards.holders())).toMatchObject([
    { label: 'first' },
    { label: 'next' },
  ]);
});

guarantee(
  'an export is not adopted again while its adopter works',
  { without: 'export-taken-from-live-adopter' },
  async (library) => {
    const { adopt, clock } = await exportPermits(library);
    await adopt(REPEATABLE);
    await clock.advance(60_000);
    return (await adopt(REPEATABLE).catch(({ code }) => code)) === 'export-busy';
  },
);

guarantee(
  'a hold ends before its export is sent',
  { without: 'exporter-keeps-its-lease' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    const hold = await stage.run(a.queue({ leaseMs: 60_000 }).acquire());
    a.next('exported', { kind: 'lose-answer' });
    void library.exportHold(hold, { leaseMs: 3_000 });
    await stage.next(a, 'exported');
    return hold.remainingMs() === 0;
  },
);

describe.each([false, true])('an adoption without responses, repeatable: %s', (repeatable) => {
  async function adoptInOutage(library: Library, outageMs: number, leaseMs: number) {
    const scene = await exportPermits(library);
    const process = scene.step();
    process.network.onNextWrite({ kind: 'lose-answer' }, () => {
      scene.clock.startTimer(100, () => process.network.isolate());
      scene.clock.startTimer(outageMs, () => process.network.heal());
      return true;
    });
    return { ...scene, adopting: scene.adopt({ repeatable, leaseMs }, process) };
  }

  guarantee('gets its lease', { without: 'spent-adoption-accepted' }, async (library) => {
    const { adopting, clock, isReserved } = await adoptInOutage(library, 3_000, 6_000);
    const hold = await adopting;
    const leftMs = hold.remainingMs();
    await clock.run(hold.release());
    expect(await isReserved()).toBe(repeatable);
    return leftMs > 5_400;
  });

  guarantee('can be retried', { without: 'failed-adoption-left-behind' }, async (library) => {
    const { adopting, adopt, clock, isReserved } = await adoptInOutage(library, 10_000, 60_000);
    await expect(adopting).rejects.toMatchObject({ code: 'store-unavailable' });
    await clock.advance(8_000);
    expect(await isReserved()).toBe(true);
    return (await adopt({ repeatable }).catch(() => undefined)) !== undefined;
  });
});
