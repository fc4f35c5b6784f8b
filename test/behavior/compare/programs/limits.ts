/** Programs that keep to a limit, with a demand from a tenth of the limit to ten times as much. */
import type { RateLimit } from '../../../../lib/api/rate-limit.ts';
import type { WaitOptions } from '../../../../lib/util/option-checks.ts';
import { type Program, program } from '../program.ts';

/** Processes know the table's time only this well, so a refill may seem to come early. */
const CLOCK_ERROR_MS = 2_000;

function limiting(
  isAllowed: (limit: RateLimit, key: string, options: WaitOptions) => Promise<boolean>,
): Program {
  return program({
    crowd: { share: 0.12, callsMax: 1_000, gapMinMs: 0.3 },
    draw(dice, { burst, gapMs, rounds, isCrowd }) {
      const perMs = isCrowd ? 1_000 : dice.logInteger(1_000, 3_600_000);
      const demand = burst * Math.min(perMs / gapMs, rounds);
      const limit = Math.ceil(demand * dice.logUniform(0.1, isCrowd ? 2 : 10));
      const bucket = dice.chance(0.5) ? limit : dice.logInteger(1, limit);
      return { keys: dice.logInteger(1, 4), perMs, limit, bucket };
    },
    deploy: (world, { limit, perMs, bucket }) => ({
      start({ holdfast }) {
        const limiter = world.lib.rateLimit(holdfast, 'api', { limit, perMs, burst: bucket });
        const allowance = () => bucket + (limit * (world.nowMs + CLOCK_ERROR_MS)) / perMs;
        return async ({ key }, options) => {
          if (!(await isAllowed(limiter, key, options))) world.tally.denied += 1;
          else if (world.count(key) > allowance()) world.tally.wrong += 1;
        };
      },
    }),
  });
}

export const LIMITS = {
  tryTake: limiting(async (limit, key, options) => (await limit.tryTake(key, options)).allowed),
  take: limiting((limit, key, options) => limit.take(key, options).then(() => true)),
  quota: program({
    needsService: true,
    spanMaxMs: 60_000,
    draw(dice, { burst, gapMs, rounds }) {
      const perMs = dice.logInteger(1_000, 10_000);
      const demand = burst * Math.min(perMs / gapMs, rounds);
      return { perMs, limit: Math.ceil(demand * dice.logUniform(0.5, 10)) };
    },
    deploy: ({ lib }, settings) => ({
      start({ holdfast }) {
        const model = lib.quota(holdfast, 'model', settings);
        return (_, options) => model.use(1, () => {}, options);
      },
    }),
  }),
};
