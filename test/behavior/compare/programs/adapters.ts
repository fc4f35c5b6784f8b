/** Programs that reach the library through an adapter for a framework, or without its wrapper. */
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { HoldfastFlags } from '../../../../lib/integrations/openfeature/index.ts';
import { drawWorkMs, program } from '../program.ts';
import type { World } from '../world.ts';

const FUNCTION = { needsFunction: true, callsMax: 8 };

function contextOf(world: World, killedAtMs: number) {
  return { getRemainingTimeInMillis: () => killedAtMs - world.nowMs };
}

export const ADAPTERS = {
  beginInvocation: program({
    ...FUNCTION,
    draw: (dice, load) => ({ keys: dice.logInteger(1, 4), workMs: drawWorkMs(dice, load) }),
    deploy: (world, { workMs }) => ({
      isUnwrapped: true,
      start:
        ({ holdfast, clock }) =>
        ({ key }, options, killedAtMs) => {
          holdfast.beginInvocation(contextOf(world, killedAtMs));
          return holdfast.lock(key).using(() => sleep(clock, workMs), options);
        },
    }),
  }),
  asInvocation: program({
    ...FUNCTION,
    draw: (dice, load) => ({ keys: dice.logInteger(1, 4), workMs: drawWorkMs(dice, load) }),
    deploy: (world, { workMs }) => ({
      isUnwrapped: true,
      start:
        ({ holdfast, clock }) =>
        ({ key }, options, killedAtMs) => {
          const deadline = clock.wallMs() + killedAtMs - world.nowMs;
          const headers = { 'x-amzn-lambda-context': JSON.stringify({ deadline }) };
          return world.lib.asInvocation(holdfast, headers, () =>
            holdfast.lock(key).using(() => sleep(clock, workMs), options),
          );
        },
    }),
  }),
  onSchedule: program({
    ...FUNCTION,
    callsMax: 4,
    isRedelivered: true,
    draw: (dice, load) => ({ workMs: drawWorkMs(dice, load) }),
    deploy(world, { workMs }) {
      const times = new Map<string, string>();
      return {
        isUnwrapped: true,
        start({ holdfast, clock }) {
          const handler = world.lib.onSchedule(holdfast, async ({ time }) => {
            await sleep(clock, workMs);
            if (world.count(time) > 1) world.tally.twice += 1;
            return time;
          });
          return ({ id }, _, killedAtMs) => {
            const time = times.get(id) ?? new Date(clock.wallMs() + times.size).toISOString();
            times.set(id, time);
            const schedule = 'arn:aws:scheduler:eu-west-1:123456789012:schedule/default/report';
            return handler({ schedule, time }, contextOf(world, killedAtMs));
          };
        },
      };
    },
  }),
  /** An operator repeats a failed run with another spelling of its time, or sends that one first. */
  respelledEvent: program({
    ...FUNCTION,
    callsMax: 2,
    draw: (dice) => ({ endings: dice.chance(0.6) ? ['Z', '.000Z'] : ['.000Z', 'Z', '.000Z'] }),
    deploy: (world, { endings }) => ({
      isUnwrapped: true,
      start({ holdfast }) {
        const handler = world.lib.onSchedule(holdfast, ({ schedule, time }) => {
          if (world.count(schedule) === 1) throw new Error('the report has failed');
          return time;
        });
        return async ({ id }, _, killedAtMs) => {
          const schedule = `arn:aws:scheduler:eu-west-1:123456789012:schedule/default/${id}`;
          for (const ending of endings) {
            const event = { schedule, time: `2030-03-18T02:00:00${ending}` };
            const end = await handler(event, contextOf(world, killedAtMs)).catch((error) => error);
            world.trace.note(`${ending} runs as`, end);
          }
        };
      },
    }),
  }),
  /** Each process has a job of NestJS, and each arrival is a tick of node-cron. */
  cronJobs: program({
    needsService: true,
    spanMaxMs: 30_000,
    gapMinMs: 1_000,
    callsMax: 5,
    draw: (dice) => ({ keys: dice.logInteger(1, 5) }),
    deploy: (world) => ({
      start({ holdfast }) {
        const { lib, tally, trace } = world;
        const job = {
          isActive: true,
          cronTime: { source: '*/10 * * * * *', timeZone: 'UTC' },
          waitForCompletion: false,
          stop: () => {},
          fireOnTick: () => trace.note('runs', 'report'),
        };
        lib.distributeCronJobs(holdfast, { getCronJobs: () => new Map([['report', job]]) });
        const coordinator = lib.runCoordinator(holdfast);
        return async ({ key }) => {
          const shouldRun = await coordinator.shouldRun(key);
          if (shouldRun && world.count(key) > 1) tally.twice += 1;
          return shouldRun;
        };
      },
    }),
  }),
  /** Calls the provider as OpenFeature does, and closes it after a while. */
  openFeature: program({
    spanMaxMs: 60_000,
    callsMax: 8,
    draw: (dice) => ({ changes: dice.logInteger(1, 5), closesAfter: dice.integer(1, 6) }),
    async deploy(world, { closesAfter }) {
      const { lib, trace } = world;
      const published = lib.config(world.startOperator().holdfast, 'flags');
      const change = () => {
        const size = world.count('changes');
        return published.publish({ isNew: size > 1, theme: `${size}`, size, pool: { size } });
      };
      await change();
      return {
        change,
        start({ holdfast }) {
          const provider = new lib.HoldfastProvider(lib.config<HoldfastFlags>(holdfast, 'flags'));
          const ready = provider.initialize().catch((error) => trace.note('is not ready', error));
          return async ({ id }) => {
            await ready;
            const context = { targetingKey: id };
            const flags = [
              await provider.resolveBooleanEvaluation('isNew', false, context),
              await provider.resolveStringEvaluation('theme', 'plain', context),
              await provider.resolveNumberEvaluation('size', 0, context),
              await provider.resolveObjectEvaluation('pool', {}, context),
            ];
            if (world.count('evaluations') === closesAfter) await provider.onClose();
            return flags;
          };
        },
      };
    },
  }),
};
