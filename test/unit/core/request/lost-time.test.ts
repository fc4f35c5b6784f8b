/** Verdicts of a process whose clocks have just parted, so that it has lost the table's time. */
import { expect } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Call } from '../../../support/stage/call.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';
import { Stage } from '../../../support/stage/stage.ts';

const HOUR_MS = 3_600_000;
const ROLLOUT = { rollout: { steps: [{ percent: 0, forMs: 60_000 }] } };
const WITHOUT = { without: 'passed-date-forgotten' } as const;

/** Steps the wall clock of a process during each of its reads. */
function stepDuringReads(stage: Stage, process: Process): void {
  process.network.onEvery({ kind: 'drop' }, ({ operation }) => {
    if (operation === 'get' || operation === 'query') {
      stage.clock.startTimer(1, () => process.clock.stepWall(2_000));
    }
    return false;
  });
}

async function afterRollout(library: Library) {
  const stage = new Stage(library);
  const [a, b] = await stage.processes('a', 'b');
  const settings = ({ holdfast }: Process) => library.config<{ n: number }>(holdfast, 'settings');
  await stage.run(settings(a).publish({ n: 1 }));
  await stage.run(settings(a).publish({ n: 2 }, ROLLOUT));
  await stage.advance(HOUR_MS);
  stepDuringReads(stage, b);
  return { stage, a, b, settings };
}

guarantee('a clock step keeps no new reader on a replaced version', WITHOUT, async (library) => {
  const { stage, b, settings } = await afterRollout(library);
  return (await stage.run(settings(b).get())).version === 2;
});

guarantee('a clock step revives no rollout that is over', WITHOUT, async (library) => {
  const { stage, b, settings } = await afterRollout(library);
  const publishing = new Call(settings(b).publish({ n: 3 }));
  await stage.until(() => publishing.isOver);
  if (publishing.error === undefined) return true;
  expect(publishing.error).toMatchObject({ code: 'rollout-active' });
  return false;
});

guarantee('a clock step makes no rollback skip a version', WITHOUT, async (library) => {
  const { stage, a, b, settings } = await afterRollout(library);
  await stage.run(settings(b).publish({ n: 3 }, { supersede: true }));
  await stage.run(settings(a).rollback());
  return (await stage.run(settings(a).get())).value.n === 2;
});

guarantee('a clock step keeps no name of a dead holder', WITHOUT, async (library) => {
  const stage = new Stage(library);
  const [a, b] = await stage.processes('a', 'b');
  const under = await stage.run(a.holdfast.lock('it').acquire());
  await stage.run(library.names(a.holdfast, 'hosts').claim('db', { owner: 'a', under }));
  await stage.advance(30_000);
  a.die();
  await stage.advance(HOUR_MS);
  stepDuringReads(stage, b);
  return (await stage.run(library.names(b.holdfast, 'hosts').resolve('db'))) === undefined;
});

guarantee(
  "the first response after a sleep tells the table's time",
  { without: 'gap-noticed-at-the-response' },
  async (library) => {
    const stage = new Stage(library);
    const [a] = await stage.processes('a');
    a.clock.suspend();
    await stage.advance(HOUR_MS);
    a.clock.resume();
    const hosts = library.names(a.holdfast, 'hosts');
    const claim = new Call(hosts.claim('db', { owner: 'a', leaseMs: 60_000 }));
    await stage.until(() => claim.isOver);
    if (claim.error === undefined) return true;
    expect(claim.error).toMatchObject({ code: 'clock-unknown' });
    return false;
  },
);

/** Lets a new process sleep for two hours during the first request of a call. */
async function sleepThrough<Result>(stage: Stage, call: (process: Process) => Promise<Result>) {
  const cold = stage.process('cold');
  const result = call(cold);
  await stage.until(() => cold.sent.length > 0);
  cold.clock.suspend();
  await stage.advance(2 * HOUR_MS);
  cold.clock.resume('answers-first');
  return stage.run(result);
}

guarantee(
  'a long sleep in its first request keeps no reader on a replaced version',
  { without: 'rollout-set-back-by-a-sleep' },
  async (library) => {
    const { stage, settings } = await afterRollout(library);
    return (await sleepThrough(stage, (cold) => settings(cold).get())).version === 2;
  },
);

guarantee(
  'a long sleep in its first request lets no deploy converge on a dead reader',
  { without: 'first-read-counted-back' },
  async (library) => {
    const { stage, a, settings } = await afterRollout(library);
    await stage.run(library.config(a.holdfast, 'settings', { report: true }).ready());
    await stage.advance(1_000);
    a.die();
    await stage.advance(HOUR_MS);
    const wait = (cold: Process) => settings(cold).converged({ version: 2, timeoutMs: 2_000 });
    return (await sleepThrough(stage, wait)).outcome === 'timeout';
  },
);
