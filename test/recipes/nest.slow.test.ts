import 'reflect-metadata';
import * as common from '@nestjs/common';
import { NestApplicationContext, NestFactory } from '@nestjs/core';
import * as nestSchedule from '@nestjs/schedule';
import { transformSync } from 'esbuild';
import { expect, onTestFinished, test, vi } from 'vitest';
import { sleep } from '../../lib/core/util/clock.ts';
import { Holdfast } from '../../lib/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { BLOCKS, findBlock } from './blocks.ts';
import { applyEdit, type Edit } from './load.ts';

const PLACE = { path: 'docs/extras/frameworks.md', has: 'NestFactory' };

/** Like `NestFactory.create`, returns an application that is not initialized yet. */
async function createApplicationContext(module: common.Type) {
  const init = vi.spyOn(NestApplicationContext.prototype, 'init').mockReturnThis();
  const app = await NestFactory.createApplicationContext(module, { logger: false });
  init.mockRestore();
  vi.spyOn(app, 'enableShutdownHooks').mockReturnThis();
  return app;
}

/** Starts the guide's application. Its job has `work` as a further step. */
async function start(table: VirtualTable, work: () => Promise<void>, edit?: Edit) {
  const printed = BLOCKS.find(({ path, code }) => path === PLACE.path && code.includes(PLACE.has));
  const find = printed?.code ?? '';
  const tsconfigRaw = { compilerOptions: { experimentalDecorators: true } };
  const { code } = transformSync(applyEdit(find, edit), { loader: 'ts', tsconfigRaw });
  const { holdfast, network } = table.process('server');
  network.setLatency('none');
  const block = findBlock<{ app: common.INestApplicationContext }>(PLACE, { find, replace: code });
  const { app } = await block(
    { console: { log: () => {} } },
    {
      '@nestjs/common': common,
      '@nestjs/core': { NestFactory: { createApplicationContext } },
      '@nestjs/schedule': nestSchedule,
      holdfast: { Holdfast: new Proxy(Holdfast, { construct: () => holdfast }) },
    },
  );
  await app.init(); // as `listen` does
  const job = app.get(nestSchedule.SchedulerRegistry).getCronJob('report');
  job.addCallback(work);
  onTestFinished(() => void job.stop());
  return { job, network };
}

test("a Nest server that listens last takes its job off Nest's own timer", async () => {
  captureWarnings();
  const runsEverywhere = async (edit?: Edit) =>
    (await start(new VirtualTable(), async () => {}, edit)).job.isActive;
  expect(await runsEverywhere()).toBe(false);
  expect(await runsEverywhere({ find: 'await app.init();', replace: '' })).toBe(true);
});

/** Returns how often a job of ten minutes has started in its first six, with an outage. */
async function countStarts(outageMs: number, afterMs: number, edit?: Edit): Promise<number> {
  captureWarnings();
  const table = new VirtualTable();
  const { clock } = table;
  const dayMs = 86_400_000;
  await clock.advance(dayMs - (clock.wallMs() % dayMs) + 3 * 3_600_000 - 10_000);
  let starts = 0;
  const work = () => {
    starts += 1;
    return sleep(clock, 600_000);
  };
  const { network } = await start(table, work, edit);
  await clock.advance(15_000);
  await start(table, work, edit);
  await clock.advance(afterMs);
  network.isolate();
  await clock.advance(outageMs);
  network.heal();
  await clock.advance(360_000 - outageMs - afterMs);
  return starts;
}

test('a Nest job stays in one instance through an outage of 50 seconds', async () => {
  for (const afterMs of [0, 10_000, 20_000, 30_000, 35_000, 40_000]) {
    expect(await countStarts(50_000, afterMs)).toBe(1);
  }
  const shortLease = {
    find: 'SchedulerRegistry));',
    replace: 'SchedulerRegistry), { leaseMs: 15_000 });',
  };
  expect(await countStarts(50_000, 0, shortLease)).toBe(2);
});

test('a Nest job overlaps after an outage that exceeds its lease, as the guide warns', async () => {
  expect(await countStarts(180_000, 0)).toBe(2);
});
