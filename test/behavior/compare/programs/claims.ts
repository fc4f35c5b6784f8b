/** Programs that admit each arrival as a job under a limit, with its id as the owner of a claim. */
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import type { Dice } from '../dice.ts';
import type { Load } from '../load.ts';
import { CROWD, drawWorkMs, program } from '../program.ts';
import { TABLES, type World } from '../world.ts';

const COMMON = {
  isRedelivered: true,
  callsMax: 20,
  crowd: { ...CROWD, callsMax: 50 },
} as const;

function drawJobs(dice: Dice, load: Load) {
  // The table's time is uncertain, so only work of several seconds can outlast a claim.
  const outlastsLease = (load.lambdaMs ?? Infinity) > 6_000 && dice.chance(0.4);
  return {
    keys: dice.logInteger(1, 4),
    limit: dice.logInteger(1, 5),
    workMs: outlastsLease ? dice.logUniform(2_000, 5_000) : drawWorkMs(dice, load),
    leaseMs: outlastsLease ? dice.logInteger(100, 2_000) : dice.logInteger(5_000, 3_600_000),
    /** A large job leaves its claim to expire. */
    largeShare: dice.logUniform(0.05, 0.5),
    passesToken: dice.chance(0.5),
  };
}

/** Counts a wrong result if two calls are told that they have made the same claim. */
function checkNew(world: World, key: string, token: number): void {
  if (world.count(`${key}/${token}`) > 1) world.tally.wrong += 1;
}

export const CLAIMS = {
  claims: program({
    ...COMMON,
    draw: drawJobs,
    deploy: (world, { limit, workMs, leaseMs, passesToken }) => ({
      start:
        ({ holdfast, clock }) =>
        async ({ id: owner, key, isLarge }, options) => {
          const { lib, tally, trace } = world;
          const jobs = lib.claims(holdfast, key, { limit });
          const result = await jobs.tryAcquire({ ...options, owner, leaseMs });
          trace.note(`${owner} claims`, result);
          if (!result.acquired) {
            tally.denied += 1;
            const { holders } = await jobs.explain(options);
            if (holders.length > limit) tally.wrong += 1;
            return holders;
          }
          if (result.isNew) checkNew(world, key, result.claim.token);
          const own = { ...options, owner, ...(passesToken && { token: result.claim.token }) };
          await sleep(clock, workMs);
          if (world.luck.chance(0.5)) {
            const extended = await jobs.extend({ ...own, leaseMs });
            trace.note(`${owner} extends`, extended);
            if (extended === undefined) tally.lost += 1;
          }
          return isLarge ? undefined : jobs.release(own);
        },
    }),
  }),
  /** A job begins under two limits, saves a checkpoint, and ends, each in a transaction. */
  claimSteps: program({
    ...COMMON,
    draw: drawJobs,
    deploy: (world, { limit, workMs, leaseMs, passesToken }) => ({
      start({ holdfast, clock }) {
        const { lib, tally, trace } = world;
        const shop = lib.transactions(holdfast, { tables: TABLES });
        const allJobs = lib.claims(holdfast, 'all', { limit: 2 * limit });
        return async ({ id: owner, key, isLarge }, options) => {
          const jobs = lib.claims(holdfast, key, { limit });
          const begin = async (tx: Transaction) => {
            await tx.claim(allJobs, { owner, leaseMs });
            tx.put('items', { id: owner, state: 'running' });
            return tx.claim(jobs, { owner, leaseMs });
          };
          const begun = await shop.transact(begin, options).catch((error: unknown) => {
            if (!lib.isHoldfastError(error, 'claims-full')) throw error;
            trace.note(`${owner} is refused`, error);
            tally.denied += 1;
          });
          if (begun === undefined) return undefined;
          trace.note(`${owner} claims`, begun);
          const { claim, isNew } = begun.value;
          if (isNew) checkNew(world, key, claim.token);
          const own = { owner, ...(passesToken && { token: claim.token }) };
          await sleep(clock, workMs);
          await shop.transact((tx) => {
            tx.guard(jobs, own);
            tx.put('items', { id: owner, state: 'saved' });
          }, options);
          if (isLarge) return undefined;
          return shop.transact(async (tx) => {
            tx.put('items', { id: owner, state: 'done' });
            return [await tx.releaseClaim(jobs, own), await tx.releaseClaim(allJobs, { owner })];
          }, options);
        };
      },
    }),
  }),
};
