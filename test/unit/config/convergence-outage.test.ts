import { expect, test } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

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
async function deploy(lib: Library, pollMs: number) {
  captureWarnings();
  const table = new lib.VirtualTable();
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
  const leavesOutOnlyTheDead = async () => {
    const options = { silentAfterMs: 3 * pollMs, timeoutMs: 90_000 };
    const { outcome, applied, silent } = await table.clock.run(limits.converged(options));
    return outcome === 'converged' && applied === 5 && silent?.length === 1;
  };
  return { table, script, servers, leavesOutOnlyTheDead };
}

for (const [pollMs, without] of [
  [5_000, 'outage-counts-as-silence'],
  [1_000, 'backoff-counts-as-silence'],
] as const) {
  guarantee(
    `an outage silences no reader that polls every ${pollMs} ms`,
    { without },
    async (lib) => {
      const { table, script, servers, leavesOutOnlyTheDead } = await deploy(lib, pollMs);
      for (const { network } of [script, ...servers]) {
        table.clock.startTimer(0.3 * pollMs, () => network.isolate());
        table.clock.startTimer(30_000, () => network.heal());
      }
      return leavesOutOnlyTheDead();
    },
  );
}

guarantee(
  'a dead reader is left out although some reads fail',
  { without: 'each-fault-restarts-the-silence' },
  async (lib) => {
    const { script, leavesOutOnlyTheDead } = await deploy(lib, 5_000);
    script.network.setRates({ throttled: 0.1 });
    return leavesOutOnlyTheDead();
  },
);
