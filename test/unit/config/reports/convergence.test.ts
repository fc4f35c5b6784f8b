import { expect, test } from 'vitest';
import { config } from '../../../../lib/config/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

test('converged() goes on after an outage in the middle of its wait', async () => {
  const stage = new Stage();
  const [admin, reader] = [stage.process('admin'), stage.process('reader')];
  const limits = config<number>(admin.holdfast, 'it');
  await stage.run(limits.publish(1));
  const converging = limits.converged();
  await stage.advance(700);
  admin.network.isolate('both-ways');
  await stage.run(config<number>(reader.holdfast, 'it', { report: true }).ready());
  await stage.advance(30_000);
  admin.network.heal();
  expect(await stage.run(converging)).toMatchObject({ outcome: 'converged', applied: 1 });
});

/** Starts six readers, kills one of them, and publishes a version. */
async function deploy(lib: Library, pollMs: number, seed?: number) {
  captureWarnings();
  const table = new lib.VirtualTable({ seed });
  const script = table.process('script');
  const servers = Array.from({ length: 6 }, (_, index) => table.process(`server-${index}`));
  for (const { holdfast } of servers) {
    await table.clock.run(
      lib.config(holdfast, 'it', { fallback: 1, report: true, pollMs }).ready(),
    );
    await table.clock.advance(pollMs / 6);
  }
  servers[0]?.clock.stop();
  const limits = lib.config<number>(script.holdfast, 'it');
  await table.clock.run(limits.publish(2));
  const leavesOutOnlyTheDead = async (timeoutMs = 60_000) => {
    const options = { silentAfterMs: 3 * pollMs, timeoutMs };
    const { outcome, applied, silent } = await table.clock.run(limits.converged(options));
    return outcome === 'converged' && applied === 5 && silent?.length === 1;
  };
  return { table, script, servers, limits, leavesOutOnlyTheDead };
}

const SHORT_OUTAGES = [100, 4_100, 8_100, 12_100, 16_100].map((atMs) => [atMs, atMs + 3_000]);

for (const [title, pollMs, outages, without] of [
  ['an outage', 5_000, [[1_500, 30_000]], 'outage-counts-as-silence'],
  ['an outage', 1_000, [[300, 30_000]], 'backoff-counts-as-silence'],
  ['an outage of a second', 500, [[150, 1_150]], 'outage-counts-as-silence'],
  ['an outage during the first read', 1_000, [[0, 30_000]], 'first-outage-gets-no-grace'],
  ['a series of short outages', 5_000, SHORT_OUTAGES, 'short-outages-count-as-silence'],
] as const) {
  guarantee(
    `${title} silences no reader that polls every ${pollMs} ms`,
    { without },
    async (lib) => {
      const { table, script, servers, leavesOutOnlyTheDead } = await deploy(lib, pollMs);
      for (const { network } of [script, ...servers]) {
        for (const [fromMs = 0, untilMs = 0] of outages) {
          table.clock.startTimer(fromMs, () => network.isolate());
          table.clock.startTimer(untilMs, () => network.heal());
        }
      }
      return leavesOutOnlyTheDead();
    },
  );
}

for (const rates of [{ throttled: 0.3 }, { throttled: 0.5 }, { 'request-dropped': 0.2 }]) {
  guarantee(
    `a dead reader is left out although some reads fail: ${JSON.stringify(rates)}`,
    { without: 'each-fault-is-an-outage' },
    async (lib) => {
      const { script, leavesOutOnlyTheDead } = await deploy(lib, 5_000);
      script.network.setRates(rates);
      return leavesOutOnlyTheDead();
    },
  );
}

guarantee(
  'no live reader is left out although 30% of all requests are throttled',
  { without: 'throttling-counts-as-silence' },
  async (lib) => {
    for (let seed = 0; seed < 4; seed += 1) {
      const { script, servers, leavesOutOnlyTheDead } = await deploy(lib, 5_000, seed);
      for (const { network } of [script, ...servers]) network.setRates({ throttled: 0.3 });
      if (!(await leavesOutOnlyTheDead())) return false;
    }
    return true;
  },
);

for (const [timeoutMs, withinMs, without] of [
  [20_000, 20_000, 'extra-time-outlasts-the-timeout'],
  [600_000, 90_000, 'extra-time-has-no-limit'],
] as const) {
  guarantee(
    `a throttled wait of ${timeoutMs} ms leaves out a dead reader within ${withinMs} ms`,
    { without },
    async (lib) => {
      const { table, script, leavesOutOnlyTheDead } = await deploy(lib, 5_000);
      script.network.setRates({ throttled: 0.3 });
      table.clock.startTimer(withinMs, () => void script.holdfast.close());
      return leavesOutOnlyTheDead(timeoutMs).catch((error: unknown) => {
        expect(error).toMatchObject({ code: 'closed' });
        return false;
      });
    },
  );
}

guarantee(
  'a throttled function leaves out a dead reader, and has time left before its deadline',
  { without: { 'extra-time-outlasts-the-timeout': 'hasTimeLeft' } },
  async (lib) => {
    const { table } = await deploy(lib, 5_000);
    const pipeline = table.function(
      'pipeline',
      ({ holdfast }) =>
        holdfast.handler(() => lib.config(holdfast, 'it').converged({ silentAfterMs: 15_000 })),
      { timeoutMs: 30_000 },
    );
    pipeline.network.setRates({ throttled: 0.3 });
    const startMs = table.clock.monotonicMs();
    const { outcome } = await table.clock.run(pipeline.invoke({}));
    return {
      converges: outcome === 'converged',
      hasTimeLeft: table.clock.monotonicMs() - startMs < 29_000,
    };
  },
);

for (const [fromMs, untilMs, expected, without] of [
  [35_000, 60_000, 'converged', 'failed-last-look-times-out'],
  [20_000, 35_000, 'converged', 'overdue-reader-counts-again'],
  [20_000, 60_000, 'timeout', 'old-look-converges'],
] as const) {
  guarantee(
    `a throttled wait of 40 s with an outage from ${fromMs} to ${untilMs} ms ends as ${expected}`,
    { without },
    async (lib) => {
      const { table, script, limits } = await deploy(lib, 5_000);
      script.network.setRates({ throttled: 0.3 });
      table.clock.startTimer(fromMs, () => script.network.isolate());
      table.clock.startTimer(untilMs, () => script.network.heal());
      const options = { silentAfterMs: 15_000, timeoutMs: 40_000 };
      const { outcome, cause } = await table.clock.run(limits.converged(options));
      expect(cause !== undefined).toBe(outcome === 'timeout');
      return outcome === expected;
    },
  );
}
