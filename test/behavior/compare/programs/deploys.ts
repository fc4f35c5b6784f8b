/** Pipelines that change a document, steer its rollout, and wait until the servers run it. */
import { z } from 'zod';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { program } from '../program.ts';
import type { World } from '../world.ts';

const [DEAD, RETIRED] = ['dead', 'retired'];

/** Starts servers that report their version of a document. One stops again, and one may crash. */
async function startFleet(world: World, servers: number, hasDead: boolean): Promise<void> {
  const labels = Array.from({ length: servers }, (_, index) => `server-${index}`);
  for (const label of [...labels, RETIRED, ...(hasDead ? [DEAD] : [])]) {
    const { holdfast, kill } = world.startService(label);
    const pool = world.lib.config(holdfast, 'pool', { report: true });
    await pool.ready();
    // The report is written in the background.
    await world.sleep(300);
    if (label === RETIRED) pool.stop();
    if (label === DEAD) kill();
  }
}

export const DEPLOYS = {
  /** An operator publishes as each call begins, so that a bad period can hit its first read. */
  converged: program({
    spanMaxMs: 120_000,
    gapMinMs: 5_000,
    callsMax: 2,
    draw: (dice) => ({
      servers: dice.integer(1, 3),
      hasDead: dice.chance(0.5),
      passesVersion: dice.chance(0.5),
      quorum: dice.chance(0.25) ? 0.5 : undefined,
      silentAfterMs: dice.chance(0.7) ? dice.logInteger(8_000, 20_000) : undefined,
      waitMs: dice.logInteger(10_000, 40_000),
    }),
    async deploy(world, { servers, hasDead, passesVersion, quorum, silentAfterMs, waitMs }) {
      const { lib, tally } = world;
      const published = lib.config(world.startOperator().holdfast, 'pool');
      await published.publish('first');
      await startFleet(world, servers, hasDead);
      return {
        start:
          ({ holdfast }) =>
          async ({ id }, { signal, timeoutMs = waitMs }) => {
            const publication = await published.publish(id);
            const version = passesVersion ? publication.version : undefined;
            const options = { version, quorum, silentAfterMs, signal, timeoutMs };
            const result = await lib.config(holdfast, 'pool').converged(options);
            const lacksLive = result.silent?.some(({ label }) => label.startsWith('server'));
            if (result.outcome !== 'converged') tally.failed += 1;
            else if (lacksLive) tally.wrong += 1;
            return result;
          },
      };
    },
  }),
  /** A pipeline pauses its rollout for a check, and then finishes or aborts it. */
  rollout: program({
    spanMaxMs: 60_000,
    callsMax: 4,
    draw: (dice) => ({ keys: dice.logInteger(2, 50), stepMs: dice.logInteger(200, 60_000) }),
    deploy: (world, { stepMs }) => ({
      start:
        ({ holdfast }) =>
        async ({ id, key }, options) => {
          const { lib, trace } = world;
          const document = lib.config(holdfast, key, { report: true });
          const { rollout } = document;
          const steps = [10, 50].map((percent) => ({ percent, forMs: stepMs }));
          await document.publish('stable', { ...options, supersede: true });
          const { version } = await document.publish(id, { ...options, rollout: { steps } });
          const own = { ...options, expectedVersion: version };
          trace.note(`${id} pauses`, await rollout.pause(own));
          trace.note(`${id} reads`, await document.valueFor(id, options));
          trace.note(`${id} checks`, await document.readers(options));
          trace.note(`${id} resumes`, await rollout.resume(own));
          await world.sleep(500);
          const isBad = world.count('rollouts') % 2 === 0;
          const ending = isBad ? rollout.abort({ ...own, note: 'errors' }) : rollout.finish(own);
          trace.note(`${id} ends`, await ending);
          return rollout.status({ ...options, version });
        },
    }),
  }),
  /** Each change, or each deletion if it is large, turns out to be a mistake. */
  rollback: program({
    callsMax: 5,
    draw: (dice) => ({ older: dice.integer(1, 14), largeShare: 0.4, passesTo: dice.chance(0.5) }),
    async deploy(world, { older, passesTo }) {
      const { lib, trace } = world;
      const published = lib.config(world.startOperator().holdfast, 'pool');
      for (let size = 0; size < older; size += 1) await published.publish({ size });
      return {
        start:
          ({ holdfast }) =>
          async ({ id, isLarge }, options) => {
            const pool = lib.config(holdfast, 'pool', { versions: 10 });
            const change = isLarge ? pool.delete(options) : pool.publish({ id }, options);
            const { version } = await change;
            trace.note(`${id} compares`, await pool.diff(version - 1, version, options));
            return pool.rollback({ ...options, to: passesTo ? version - 1 : undefined });
          },
      };
    },
  }),
  /** A function preloads a document, and then allows ever older values. */
  longerCache: program({
    needsFunction: true,
    callsMax: 6,
    draw: (dice) => ({ pollMs: dice.logInteger(1_000, 30_000) }),
    async deploy(world, { pollMs }) {
      const { config } = world.lib;
      await config(world.startOperator().holdfast, 'pool').publish(1);
      return {
        start({ holdfast }) {
          const pool = config(holdfast, 'pool', { report: true, pollMs });
          return async (_, wait) => {
            await pool.ready(wait);
            await pool.get(wait);
            return pool.get({ ...wait, maxAgeMs: 60_000 });
          };
        },
      };
    },
  }),
  /** Two modules of a process read one document, and the slower schema refuses odd sizes. */
  twoSchemas: program({
    spanMaxMs: 12_000,
    gapMinMs: 1_000,
    callsMax: 3,
    draw: (dice) => ({ checkMs: dice.logInteger(10, 200) }),
    async deploy(world, { checkMs }) {
      const { config } = world.lib;
      const published = config(world.startOperator().holdfast, 'pool');
      await published.publish(0);
      return {
        start({ holdfast, clock }) {
          const even = z
            .number()
            .refine((size) => sleep(clock, checkMs).then(() => size % 2 === 0));
          const options = { report: true, fallback: 0, pollMs: 1_000 };
          const modules = [even, z.number()].map((schema) =>
            config(holdfast, 'pool', { ...options, schema }),
          );
          return async (_, wait) => {
            for (const pool of modules) await pool.ready(wait);
            await published.publish(world.count('changes'));
            await sleep(clock, 1_200);
            for (const pool of modules) await pool.get(wait);
            return published.readers();
          };
        },
      };
    },
  }),
};
