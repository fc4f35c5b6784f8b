/** Services that work without a caller. An arrival starts its process, and samples who is at work. */

import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Hold } from '../../../../lib/index.ts';
import type { Dice } from '../dice.ts';
import type { Period } from '../history.ts';
import type { Load } from '../load.ts';
import { type Circumstances, type Deployment, program } from '../program.ts';
import type { Process, World } from '../world.ts';

const LIMITS = { needsService: true, spanMaxMs: 120_000, gapMinMs: 1_000 };

type Own = (hold: Hold, part: number) => Promise<void>;

/** Each of `count` parts should have exactly one owner at all times. */
function owning(
  { tally, trace }: World,
  { gapMs, burst }: Load,
  count: number,
  compete: (process: Process, own: Own) => Promise<unknown>,
): Deployment {
  const owned = new Set<number>();
  const own: Own = ({ signal }, part) =>
    new Promise((resolve) => {
      trace.note('owns', part);
      if (owned.has(part)) tally.wrong += 1;
      owned.add(part);
      signal.addEventListener('abort', () => {
        trace.note(`loses ${part}`, signal.reason);
        owned.delete(part);
        tally.lost += 1;
        resolve();
      });
    });
  return {
    start(process) {
      compete(process, own).catch((error) => {
        trace.note('stops competing', error);
        tally.failed += 1;
      });
      return async () => {
        tally.unattendedMs += ((1 - owned.size / count) * gapMs) / burst;
      };
    },
  };
}

/** Adds an outage that outlasts a lease of ten seconds, and leaves time to recover from it. */
function withLongOutage(dice: Dice, { load, history }: Circumstances): Circumstances {
  const outage: Period = {
    kind: 'outage',
    share: 1,
    fault: 'request lost',
    hits: 'all',
    round: 4,
    offsetMs: dice.logUniform(1, 3_000),
    forMs: dice.logUniform(10_000, 25_000),
    pauseMs: undefined,
  };
  return {
    load: { ...load, rounds: 20, gapMs: 3_000, burst: 1, processes: dice.integer(1, 5) },
    history: [outage, ...history],
  };
}

export const BACKGROUND = {
  lead: program({
    ...LIMITS,
    draw: () => ({}),
    deploy: (world, _, load) =>
      owning(world, load, 1, ({ holdfast }, own) =>
        holdfast.election('primary').lead('here', (hold) => own(hold, 0)),
      ),
  }),
  partitions: program({
    ...LIMITS,
    draw: (dice) => ({ count: dice.logInteger(1, 8) }),
    deploy: (world, { count }, load) =>
      owning(world, load, count, ({ holdfast }, own) =>
        world.lib.partitions(holdfast, 'tenants', own, { count }),
      ),
  }),
  keptSlots: program({
    ...LIMITS,
    aim: withLongOutage,
    draw: (dice) => ({ size: dice.integer(1, 4), leaseMs: dice.logInteger(3_000, 10_000) }),
    deploy: (world, { size, leaseMs }, load) =>
      owning(world, load, size, ({ holdfast }, own) =>
        world.lib
          .slots(holdfast, 'servers', { size })
          .keep((slot) => own(slot, slot.number), { leaseMs }),
      ),
  }),
  schedule: program({
    ...LIMITS,
    spanMaxMs: 240_000,
    draw(dice) {
      const seconds = dice.logInteger(5, 60);
      return { seconds, workMs: dice.logUniform(1, 500 * seconds) };
    },
    deploy(world, { seconds, workMs }) {
      const done = new Set<number>();
      return {
        start({ holdfast, clock }) {
          world.lib.schedule(holdfast, 'report', `@every ${seconds}s`, async (_, dueAt) => {
            world.trace.note('runs', dueAt);
            await sleep(clock, workMs);
            if (done.has(dueAt)) world.tally.twice += 1;
            done.add(dueAt);
          });
          return async () => {};
        },
        finish() {
          world.tally.missed = Math.max(0, Math.floor(world.nowMs / 1_000 / seconds) - done.size);
        },
      };
    },
  }),
  /** Each process is closed after a while, as in a deployment, and the others take over. */
  leavingPartitions: program({
    ...LIMITS,
    draw: (dice) => ({ count: dice.logInteger(1, 8), lifeMs: dice.logUniform(2_000, 60_000) }),
    deploy: (world, { count, lifeMs }, load) =>
      owning(world, load, count, ({ holdfast, clock }, own) => {
        void sleep(clock, lifeMs).then(async () =>
          world.trace.note('closed', await holdfast.close()),
        );
        return world.lib.partitions(holdfast, 'tenants', own, { count });
      }),
  }),
  /** Each arrival gives the schedule a command, and each process stops it after a while. */
  steeredSchedule: program({
    ...LIMITS,
    spanMaxMs: 30_000,
    callsMax: 6,
    draw: (dice) => ({ lifeMs: dice.logUniform(2_000, 20_000) }),
    deploy: (world, { lifeMs }) => ({
      start({ holdfast, clock }) {
        const job = (_: Hold, dueAt: number) => world.trace.note('runs', dueAt);
        const report = world.lib.schedule(holdfast, 'report', '@every 10s', job);
        void sleep(clock, lifeMs).then(async () => world.trace.note('stops', await report.stop()));
        return async ({ id }, options) => {
          const commands = [
            () => report.pause({ ...options, reason: 'maintenance' }),
            () => report.resume(options),
            () => report.runNow(options),
          ];
          world.trace.note(`${id} commands`, await commands[world.count('commands') % 3]?.());
          return report.status(options);
        };
      },
    }),
  }),
  /** Each process stops the schedule after a while, and each arrival deletes it, first too early. */
  deletedSchedule: program({
    ...LIMITS,
    spanMaxMs: 30_000,
    callsMax: 3,
    draw: (dice) => ({ lifeMs: dice.logUniform(2_000, 20_000), abandon: dice.chance(0.5) }),
    deploy: ({ lib, trace }, { lifeMs, abandon }) => ({
      start({ holdfast, clock }) {
        const job = (_: Hold, dueAt: number) => trace.note('runs', dueAt);
        const report = lib.schedule(holdfast, 'report', '@every 5s', job);
        const stopped = sleep(clock, lifeMs).then(() => report.stop());
        const control = lib.scheduleControl(holdfast, 'report');
        return async ({ id }, options) => {
          await sleep(clock, 1_000);
          const early = await control.delete({ ...options, abandon }).catch((error) => error);
          trace.note(`${id} tries`, early);
          await stopped;
          trace.note(`${id} deletes`, await control.delete({ ...options, abandon }));
          return control.status(options);
        };
      },
    }),
  }),
  failingSchedule: program({
    ...LIMITS,
    spanMaxMs: 240_000,
    draw: (dice) => ({
      workMs: dice.logUniform(10, 60_000),
      attempts: dice.integer(1, 3),
      overlap: dice.chance(0.5),
    }),
    deploy: ({ lib, trace, luck }, { workMs, attempts, overlap }) => ({
      start({ holdfast, clock }) {
        const job = async (_: Hold, dueAt: number) => {
          trace.note('runs', dueAt);
          await sleep(clock, workMs);
          if (luck.chance(0.4)) throw new Error('the job has failed');
        };
        const onError = (error: unknown) => trace.note('reports', error);
        lib.schedule(holdfast, 'report', '@every 20s', job, { attempts, overlap, onError });
        return (_, options) => lib.scheduleControl(holdfast, 'report').history(options);
      },
    }),
  }),
};
