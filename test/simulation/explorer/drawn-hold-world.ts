import { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import type { Chooser } from './choices.ts';
import type { Job } from './hold-world.ts';
import type { HoldWorldPlan } from './hold-worlds.ts';

/** Makes random decisions, based on a seed. */
export class DrawnChooser implements Chooser {
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(`choices ${seed}`);
  }

  choose(count: number): number {
    return this.#random.integer(0, count - 1);
  }
}

/** Draws processes, clocks, work, outages and faults from a seed. */
export function drawHoldWorld(seed: number): HoldWorldPlan {
  const random = new SeededRandom(`world ${seed}`);
  const isSometimes = (oneIn: number) => random.integer(1, oneIn) === 1;
  const limit = random.pick([1, 1, 1, 2, 3, 64]);
  const unitsOf = () =>
    limit === 64 ? random.pick([1, 1, 64]) : random.integer(1, Math.min(limit, 2));
  const isShared = isSometimes(3);
  const jobs = Array.from({ length: random.integer(2, 5) }, (_, index): Job => {
    const isLambda = isSometimes(6);
    const isTogether = isShared && index > 0 && isSometimes(2);
    return {
      units: unitsOf(),
      workMs: random.pick([5, 50, 50, 1_000, 2_500, 7_000, 15_000]),
      rounds: random.integer(1, 3),
      restMs: random.pick([0, 5, 100, 3_000]),
      startMs: random.integer(0, 3_000),
      ...(isLambda && { isLambda, leaseMs: 17_000 }),
      ...(isSometimes(5) && { timeoutMs: random.pick([500, 4_000]) }),
      ...(isSometimes(8) && { isTry: true }),
      ...(isShared && { name: random.pick(['it', 'other']) }),
      ...(isTogether && { with: 0 }),
      ...(limit === 64 && isSometimes(2) && { changes: random.integer(1, 3) }),
    };
  });
  // A stream of its own, so that the rest of a seed's world doesn't depend on these callers.
  const backlog = new SeededRandom(`backlog ${seed}`);
  if (backlog.chance(0.4)) {
    const { name, units, startMs, leaseMs } = jobs[0] as Job;
    for (let callers = backlog.integer(2, 5); callers > 0; callers -= 1) {
      const work = { workMs: backlog.pick([5, 50, 1_000]), isGuarded: backlog.chance(0.6) };
      jobs.push({ name, units, startMs, leaseMs, ...work, with: 0 } as Job);
    }
  }
  const fromMs = random.integer(0, 20_000);
  const toMs = fromMs + random.integer(500, 9_500);
  const outage = { client: 'P0', fromMs, toMs, arriveMs: toMs + random.integer(0, 15_000) };
  return {
    jobs,
    options: {
      limit,
      faults: random.pick([0, 1, 2, 4, 8]),
      odds: random.pick([8, 15, 30]),
      slackMs: random.pick([0, 8, 40]),
      skewsMs: [-500, 0, 500],
      wallsMs: [0, 0, -5_000, 5_000],
      waitMaxMs: 400_000,
      ...(isSometimes(3) && { outage }),
    },
  };
}
