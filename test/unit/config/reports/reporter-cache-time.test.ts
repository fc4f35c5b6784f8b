/** The cache time in the reports of a Lambda function, by which a wait counts it as idle. */
import { expect, test } from 'vitest';
import { chainOf } from '../../../../lib/config/chain.ts';
import type { GetOptions } from '../../../../lib/config/index.ts';
import { readReports } from '../../../../lib/config/reports/reports.ts';
import { storedReportOf } from '../../../../lib/config/rows.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import * as asItIs from '../../../mutation/surface.ts';
import { Stage } from '../../../support/stage/stage.ts';

const POLL_MS = 60_000;
const CONTEXT = { getRemainingTimeInMillis: () => 30_000 };

/** Deploys a function that loads its document during the init. A second object only preloads. */
async function deploy(library: Library) {
  const stage = new Stage();
  const admin = stage.process('admin').holdfast;
  await stage.run(asItIs.config(admin, 'limits').publish(1));
  const process = stage.process('api', { mode: 'lambda', library });
  const open = () => library.config(process.holdfast, 'limits', { report: true, pollMs: POLL_MS });
  const [limits, other] = [open(), open()];
  await stage.run(limits.ready());
  await stage.advance(100);
  const handler = process.holdfast.handler(async (options: GetOptions, _context: object) => {
    await other.ready();
    await limits.get(options);
  });
  const table = { isDown: false };
  let requests = 0;
  process.isCutOff = () => {
    requests += 1;
    return table.isDown;
  };
  const chain = chainOf(runtimeOf(admin), 'limits');
  return {
    table,
    /** Calls the function, and lets two seconds pass. Returns what the call has cost. */
    async invoke(options: GetOptions = {}) {
      const [startMs, before] = [stage.clock.monotonicMs(), requests];
      await stage.run(handler(options, CONTEXT));
      const tookMs = stage.clock.monotonicMs() - startMs;
      await stage.advance(2_000);
      return { tookMs, requests: requests - before };
    },
    async reportedCacheMs() {
      const { reports } = await stage.run(readReports(chain, chain.table, storedReportOf));
      expect(reports).toHaveLength(1);
      return reports[0]?.cacheMs;
    },
  };
}

guarantee(
  "a function's report has the longest age that its invocations have allowed",
  {
    without: {
      'cache-time-of-a-preload-is-not-reported': 'followsPreload',
      'amendment-has-the-time-of-its-report': 'followsPreload',
      'longer-cache-time-is-not-reported': 'followsGrowth',
      'failed-amendment-awaits-a-read': 'survivesLostWrite',
    },
  },
  async (library) => {
    const { table, invoke, reportedCacheMs } = await deploy(library);
    const cacheMsAfter = (options: GetOptions) => invoke(options).then(reportedCacheMs);
    const followsPreload = (await cacheMsAfter({})) === POLL_MS;
    const followsGrowth = (await cacheMsAfter({ maxAgeMs: 120_000 })) === 120_000;
    table.isDown = true;
    await invoke({ maxAgeMs: 300_000 });
    table.isDown = false;
    for (let call = 0; call < 3; call++) await invoke();
    const survivesLostWrite = (await reportedCacheMs()) === 300_000;
    const endsForEndlessCache = (await cacheMsAfter({ maxAgeMs: Infinity })) === undefined;
    return { followsPreload, followsGrowth, survivesLostWrite, endsForEndlessCache };
  },
);

guarantee(
  'in an outage, a function that preloads answers from its cache',
  {
    without: {
      'amendment-in-every-invocation': 'triesOnce',
      'handler-awaits-a-whole-amendment': 'isQuick',
    },
  },
  async (library) => {
    const { table, invoke, reportedCacheMs } = await deploy(library);
    table.isDown = true;
    const calls = [];
    for (let call = 0; call < 10; call++) calls.push(await invoke());
    table.isDown = false;
    await invoke({ maxAgeMs: 0 });
    return {
      triesOnce: calls.slice(1).every(({ requests }) => requests === 0),
      isQuick: calls.every(({ tookMs }) => tookMs <= 250),
      reportsAfterward: (await reportedCacheMs()) === POLL_MS,
    };
  },
);

test('only a cache time that has grown costs a write, also with two readers', async () => {
  const { invoke } = await deploy(asItIs);
  const requests = [];
  for (const maxAgeMs of [POLL_MS, POLL_MS, 90_000, POLL_MS, 90_000, Infinity, 120_000]) {
    requests.push((await invoke({ maxAgeMs })).requests);
  }
  expect(requests).toEqual([1, 0, 1, 0, 0, 1, 0]);
});
