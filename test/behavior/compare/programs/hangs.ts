/** Processes that are alive but not working: callbacks that hang, and members that fail a check. */
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { WaitOptions } from '../../../../lib/core/util/option-checks.ts';
import type { Hold, Holdfast } from '../../../../lib/index.ts';
import type { Library } from '../../../mutation/load.ts';
import type { Dice } from '../dice.ts';
import { type Program, program } from '../program.ts';
import type { Process, World } from '../world.ts';

const LIMITS = { spanMaxMs: 10_000, callsMax: 2 } as const;

/** What a callback does after it has stalled. */
type Ending = 'succeeds' | 'throws' | 'hangs';
const ENDINGS: readonly Ending[] = ['succeeds', 'throws', 'hangs'];

interface Timing {
  readonly stuckAfterMs: number;
  readonly leaseMs: number;
}

interface Use {
  readonly lib: Library;
  readonly holdfast: Holdfast;
  /** Calls `reportProgress` for longer than the limit, and then stalls. */
  readonly work: (signal: AbortSignal, reportProgress: () => void) => Promise<string>;
  readonly options: WaitOptions & Timing;
}

type Calls = Readonly<Record<string, (use: Use) => unknown>>;

function drawTiming(dice: Dice): Timing {
  return { stuckAfterMs: dice.logInteger(200, 1_500), leaseMs: dice.logInteger(3_000, 6_000) };
}

function stallingWork(
  { trace, luck }: World,
  { clock }: Process,
  { stuckAfterMs, leaseMs }: Timing,
  name: string,
  endings = ENDINGS,
): Use['work'] {
  return async (signal, reportProgress) => {
    signal.addEventListener('abort', () => trace.note(`${name} loses`, signal.reason));
    for (let step = 0; step < 2; step += 1) {
      await sleep(clock, 0.6 * stuckAfterMs);
      reportProgress();
    }
    const [when, overdueMs] = luck.pick([
      ['in time', -100],
      ['late', 500],
      ['after its lease', leaseMs + 2_000],
    ] as const);
    await sleep(clock, stuckAfterMs + overdueMs);
    const ending = luck.pick(endings);
    trace.note(`${name} ${ending}`, when);
    if (ending === 'throws') throw new Error('the work has failed');
    return ending === 'hangs' ? new Promise(() => {}) : 'done';
  };
}

function underHold(work: Use['work']) {
  return (hold: Pick<Hold, 'signal' | 'reportProgress'>) =>
    work(hold.signal, () => hold.reportProgress());
}

const USING: Calls = {
  lock: ({ holdfast, work, options }) => holdfast.lock('lock').using(underHold(work), options),
  semaphore: ({ lib, holdfast, work, options }) =>
    lib.semaphore(holdfast, 'permits', { permits: 2 }).using(underHold(work), options),
  shards: ({ lib, holdfast, work, options }) =>
    lib.semaphore(holdfast, 'shards', { permits: 4, shards: 2 }).using(underHold(work), options),
  reader: ({ lib, holdfast, work, options }) =>
    lib.readWriteLock(holdfast, 'read').read.using(underHold(work), options),
  writer: ({ lib, holdfast, work, options }) =>
    lib.readWriteLock(holdfast, 'written').write.using(underHold(work), options),
  locks: ({ lib, holdfast, work, options }) =>
    lib
      .locks(holdfast, ['from', 'to'])
      .using((all) => work(all.signal, () => all.reportProgress()), options),
  slot: ({ lib, holdfast, work, options }) =>
    lib.slots(holdfast, 'slots', { size: 2 }).using(underHold(work), options),
};

const RESTARTING: Calls = {
  lead: ({ holdfast, work, options }) =>
    holdfast.election('primary').lead('here', underHold(work), options),
  keep: ({ lib, holdfast, work, options }) =>
    lib.slots(holdfast, 'servers', { size: 1 }).keep(underHold(work), options),
  partitions: ({ lib, holdfast, work, options }) =>
    lib.partitions(holdfast, 'tenants', underHold(work), { ...options, count: 1 }),
  schedule: ({ lib, holdfast, work, options }) =>
    void lib.schedule(holdfast, 'report', '@every 5s', underHold(work), options),
};

/** Makes all calls side by side, so that a small sample reaches each, and notes how they end. */
function callEach(world: World, process: Process, timing: Timing, calls: Calls, wait: WaitOptions) {
  const { lib, trace } = world;
  const options = { ...wait, ...timing };
  return Promise.all(
    Object.entries(calls).map(async ([name, call]) => {
      const work = stallingWork(world, process, timing, name);
      const calling = Promise.resolve(call({ lib, holdfast: process.holdfast, work, options }));
      trace.note(`${name} ends`, await calling.catch((error) => error));
    }),
  );
}

/** Payments stall. Each caller outwaits the work, looks at the key, and retries. */
function stuckOnce(endings: readonly Ending[]): Program {
  return program({
    ...LIMITS,
    callsMax: 3,
    // Most drawn signals and function timeouts would end the caller before its work wakes up.
    aim: (_, { load, history }) => ({
      load: { ...load, signalMs: undefined, lambdaMs: load.lambdaMs && 60_000 },
      history,
    }),
    draw: (dice) => ({ ...drawTiming(dice), keys: dice.integer(1, 4) }),
    deploy: (world, timing) => ({
      start:
        (process) =>
        async ({ id, key }, wait) => {
          const { lib, trace } = world;
          const { holdfast, clock } = process;
          const { stuckAfterMs, leaseMs } = timing;
          const options = { ...wait, stuckAfterMs, leaseMs, keepMs: 60_000 };
          const pay = underHold(stallingWork(world, process, timing, 'once', endings));
          const first = await lib.once(holdfast, key, pay, options).catch((error) => error);
          trace.note(`${id} ends`, first);
          await sleep(clock, timing.leaseMs + 3_000);
          trace.note(`${id} sees`, await lib.onceControl(holdfast, key).status(wait));
          return lib.once(holdfast, key, () => 'repeated', options);
        },
    }),
  });
}

export const HANGS = {
  stuckUsing: program({
    ...LIMITS,
    draw: drawTiming,
    deploy: (world, timing) => ({
      start: (process) => async (_, wait) => {
        await callEach(world, process, timing, USING, wait);
        // The entry of a stuck hold is removed after its call has thrown.
        await sleep(process.clock, timing.leaseMs + 3_000);
      },
    }),
  }),
  /** A service restarts its stuck callbacks, and closes while some of them still hang. */
  stuckService: program({
    ...LIMITS,
    needsService: true,
    draw: drawTiming,
    deploy: (world, timing) => ({
      start(process) {
        void callEach(world, process, timing, RESTARTING, {});
        const closed = sleep(process.clock, 12_000).then(() => process.holdfast.close());
        return () => closed;
      },
    }),
  }),
  stuckOnce: stuckOnce(['throws', 'hangs']),
  lateSuccess: stuckOnce(['succeeds']),
  /** A member fails its check before it joins, and again for a while afterward. */
  healthCheck: program({
    ...LIMITS,
    needsService: true,
    callsMax: 1,
    draw: (dice) => ({
      readyMs: dice.logUniform(1, 5_000),
      sickMs: dice.logUniform(5_000, 15_000),
      symptom: dice.pick(['false', 'error', 'hang'] as const),
    }),
    deploy: (world, { readyMs, sickMs, symptom }) => ({
      start:
        ({ holdfast, clock }) =>
        async ({ id }, wait) => {
          let healthyAtMs = world.nowMs + readyMs;
          const check = async (): Promise<boolean> => {
            const isHealthy = world.nowMs >= healthyAtMs;
            world.trace.note(`${id} checks`, isHealthy || symptom);
            if (isHealthy || symptom === 'false') return isHealthy;
            if (symptom === 'error') throw new Error('no database');
            return new Promise(() => {});
          };
          const servers = world.lib.group(holdfast, 'servers');
          const member = await servers.join({ ...wait, id, check });
          healthyAtMs = world.nowMs + sickMs;
          for (let look = 0; look < 2; look += 1) {
            await sleep(clock, 14_000);
            world.trace.note(`${id} sees`, await servers.view());
          }
          return member.leave();
        },
    }),
  }),
  /** A script awaits its stuck charge, and then closes and exits. */
  exitAfterLateSuccess: program({
    ...LIMITS,
    draw: (dice) => ({ chargeMs: dice.logInteger(2_000, 20_000) }),
    needsService: true,
    deploy: (world, { chargeMs }) => ({
      start:
        ({ holdfast }) =>
        async ({ id }, wait) => {
          const { once } = world.lib;
          const script = world.startService(`script-${id}`);
          const charging = sleep(script.clock, chargeMs).then(() => 'paid');
          const options = { stuckAfterMs: 500, leaseMs: 3_000 };
          const paying = once(script.holdfast, id, () => charging, options);
          world.trace.note(`${id} pays`, await paying.catch((error) => error));
          await charging;
          world.trace.note(`${id} closes`, await script.holdfast.close());
          script.kill();
          return once(holdfast, id, () => 'repeated', wait);
        },
    }),
  }),
  /** A script loses its lock during a charge, awaits that charge, and then closes and exits. */
  exitAfterLostLock: program({
    ...LIMITS,
    draw: (dice) => ({ chargeMs: dice.logInteger(6_000, 20_000) }),
    needsService: true,
    deploy: (world, { chargeMs }) => ({
      start:
        ({ holdfast }) =>
        async ({ id }, wait) => {
          const { lib, trace } = world;
          const script = world.startService(`script-${id}`);
          const network = world.networks.at(-1);
          const charging = sleep(script.clock, chargeMs).then(() => 'paid');
          const pay = async ({ signal }: Hold) => {
            network?.isolate();
            signal.addEventListener('abort', () => {
              trace.note(`${id} loses`, signal.reason);
              network?.heal();
            });
            return charging;
          };
          lib.once(script.holdfast, id, pay, { leaseMs: 3_000 }).catch(() => undefined);
          await charging;
          trace.note(`${id} closes`, await script.holdfast.close());
          script.kill();
          return lib.once(holdfast, id, () => 'repeated', wait);
        },
    }),
  }),
};
