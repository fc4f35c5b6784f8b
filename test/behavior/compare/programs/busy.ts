/**
 * Programs whose own process delays them, in the queue for sockets or in a blocked event loop. The
 * other programs have no pool of sockets, so the library neither queues calls nor counts turns.
 */
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { WaitOptions } from '../../../../lib/core/util/option-checks.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import type { Dice } from '../dice.ts';
import { drawHistory, type Period } from '../history.ts';
import type { Load } from '../load.ts';
import { type Circumstances, type Program, program } from '../program.ts';
import { type Process, TABLES, type World } from '../world.ts';

const KINDS = ['lock', 'once', 'claim', 'tryTake', 'transact', 'groupCommit'] as const;

type Kind = (typeof KINDS)[number];
type Call = (key: string, options: WaitOptions) => Promise<unknown>;

interface BatchSettings {
  /** The calls of a batch take turns among these. */
  readonly kinds: readonly Kind[];
  readonly calls: number;
}

/** Returns a call of each kind that queues for sockets. */
function callsOf(world: World, { holdfast }: Process): Record<Kind, Call> {
  const { lib, tally } = world;
  const shop = lib.transactions(holdfast, { tables: TABLES });
  const limiter = lib.rateLimit(holdfast, 'api', { limit: 10, perMs: 60_000 });
  const add = async (tx: Transaction, id: string) =>
    tx.put('items', { id, count: Number((await tx.get('items', { id }))?.count ?? 0) + 1 });
  const pay = (key: string) => {
    if (world.count(key) > 1) tally.twice += 1;
  };
  return {
    lock: (key, options) => holdfast.lock(key).using(({ token }) => token, options),
    once: (key, options) => lib.once(holdfast, key, () => pay(key), options),
    claim: (key, options) =>
      lib.claims(holdfast, key).tryAcquire({ ...options, owner: 'job', leaseMs: 60_000 }),
    tryTake: (key, options) => limiter.tryTake(key, options),
    transact: (key, options) => shop.transact((tx) => add(tx, key), options),
    groupCommit: (key, options) =>
      shop.transactAllSettled([0, 1], (tx) => add(tx, key), {
        ...options,
        key: (index) => `${key}/${index}`,
      }),
  };
}

/** Returns a function that makes all calls of a batch at once, and notes how each has ended. */
function batchOf(world: World, process: Process, { kinds, calls }: BatchSettings): Call {
  const { lib, tally, trace } = world;
  const byKind = callsOf(world, process);
  return async (id, options) => {
    const call = async (_: unknown, index: number) => {
      const key = `${id}/${index}`;
      try {
        trace.note(
          `${key} returns`,
          await byKind[kinds[index % kinds.length] as Kind](key, options),
        );
      } catch (error) {
        // A call that the library refuses would compare nothing, so let the run see it.
        if (error instanceof TypeError || lib.isHoldfastError(error, 'invalid-argument'))
          throw error;
        trace.note(`${key} throws`, error);
        tally.failed += 1;
      }
    };
    await Promise.all(Array.from({ length: calls }, call));
  };
}

function drawBatch(dice: Dice): BatchSettings {
  const kinds = dice.chance(0.5) ? KINDS : [dice.pick(KINDS), dice.pick(KINDS)];
  return { kinds, calls: dice.logInteger(8, 24) };
}

/** A batch under a lock, whose renewals must get past the batch. */
const lockedBatch = program({
  draw: drawBatch,
  deploy: (world, settings) => ({
    start(process) {
      const batch = batchOf(world, process, settings);
      return ({ id }, options) =>
        process.holdfast.lock(id).using(async ({ signal }) => {
          await batch(id, options);
          if (signal.aborted) world.tally.lost += 1;
        });
    },
  }),
});

/** A job takes a claim, and renews it beside a batch: in a transaction, and outside one. */
const claimedBatch = program({
  draw: (dice) => ({ ...drawBatch(dice), renewsAfterMs: dice.logUniform(100, 2_000) }),
  deploy: (world, settings) => ({
    start(process) {
      const { holdfast, clock } = process;
      const batch = batchOf(world, process, settings);
      const shop = world.lib.transactions(holdfast, { tables: TABLES });
      return async ({ id }, options) => {
        const jobs = world.lib.claims(holdfast, id);
        const own = { owner: id, leaseMs: 10_000 };
        const ways = [() => shop.transact((tx) => tx.claim(jobs, own)), () => jobs.tryAcquire(own)];
        const renew = async () => {
          for (const way of [...ways, ...ways]) {
            await sleep(clock, settings.renewsAfterMs);
            world.trace.note(`${id} renews`, await way());
          }
        };
        await world.luck.pick(ways)();
        await Promise.all([batch(id, options), renew()]);
      };
    },
  }),
});

type Aim = (dice: Dice) => Partial<Load>;

/** Gives a program few batches. Half of its tables have the usual bad periods. */
function busy(base: Program, aim: Aim, badPeriod?: (dice: Dice) => Period): Program {
  return {
    ...base,
    aim(dice, drawn): Circumstances {
      const load = {
        ...drawn.load,
        lambdaMs: drawn.load.lambdaMs && dice.logInteger(5_000, 60_000),
        processes: 1,
        rounds: 2,
        burst: 1,
        gapMs: dice.logUniform(300, 10_000),
        // A call with a short timeout gets its last second from the library, which may extend it.
        timeoutMs: dice.pick([undefined, 0, dice.logInteger(50, 5_000)]),
        ...aim(dice),
      };
      if (badPeriod !== undefined) return { load, history: [badPeriod(dice)] };
      return { load, history: dice.chance(0.5) ? drawHistory(dice, load) : [] };
    },
  };
}

/** With these times, a small batch waits for seconds, as a large one does with 50 sockets. */
const fewSockets: Aim = (dice) => ({
  sockets: dice.integer(2, 4),
  wayMs: dice.logUniform(20, 200),
});

const blockedLoop: Aim = (dice) => ({
  lambdaMs: undefined,
  frozenClock: undefined,
  sockets: dice.pick([4, 50, 50]),
  blockMs: dice.logUniform(300, 7_000),
});

export const BUSY = {
  queuedBatch: busy(lockedBatch, fewSockets),
  queuedRenewal: busy(claimedBatch, fewSockets),
  /** The table falls silent while calls wait for sockets, so that they give up unsent. */
  queuedInOutage: busy(lockedBatch, fewSockets, (dice) => ({
    kind: 'outage',
    share: 1,
    fault: 'request lost',
    hits: 'all',
    round: 0,
    offsetMs: dice.logUniform(300, 1_500),
    forMs: dice.logUniform(5_000, 30_000),
    pauseMs: undefined,
  })),
  blockedBatch: busy(lockedBatch, blockedLoop),
  blockedRenewal: busy(claimedBatch, blockedLoop),
};
