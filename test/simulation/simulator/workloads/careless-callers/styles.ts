import type { SeededRandom } from '../../../../../lib/testing/seeded-random.ts';
import { logUniform } from '../../faults.ts';

export type Kind = 'lock' | 'election';
export type Call = 'acquire' | 'using' | 'try' | 'campaign' | 'several' | 'export';

/** Behavior of the callers and operators in one run. */
export interface Style {
  readonly clients: number;
  /** Concurrent callers in each process. */
  readonly threads: number;
  readonly calls: readonly Call[];
  /** Resources that operators watch and tamper with. */
  readonly kinds: readonly Kind[];
  readonly leasesMs: readonly number[];
  readonly idleMs: (random: SeededRandom) => number;
  readonly workMs: (random: SeededRandom, leaseMs: number) => number;
  readonly operatorIdleMsMax: number;
  /** Probability that an operator deletes the row, instead of ending the hold. */
  readonly deletions: number;
  /** Probability that a process joins a group. */
  readonly memberships: number;
  /** Probability of an outage early in a hold, short enough for the hold to survive it. */
  readonly stalls: number;
}

const LEASES_MS = [3_000, 6_000, 15_000, 30_000];

/** Every way to get and give up an exclusive hold. */
export function variedCalls(random: SeededRandom): Style {
  const idleMsMax = random.pick([2_000, 30_000, 150_000]);
  return {
    clients: random.integer(2, 4),
    threads: 2,
    calls: ['acquire', 'using', 'campaign', 'campaign', 'several', 'export'],
    kinds: ['lock', 'election'],
    leasesMs: [random.pick(LEASES_MS), random.pick(LEASES_MS)],
    idleMs: (own) => own.between(0, idleMsMax),
    workMs: (own, leaseMs) => own.between(0, own.pick([200, leaseMs, 2 * leaseMs])),
    operatorIdleMsMax: 90_000,
    deletions: 0.15,
    memberships: 0.5,
    stalls: 0.1,
  };
}

/** Callers take quick turns at one lock, so that most holds are handed over. */
export function quickTurns(random: SeededRandom): Style {
  const varied = variedCalls(random);
  return {
    ...varied,
    calls: ['acquire', 'using'],
    kinds: ['lock'],
    idleMs: (own) => own.between(0, 100),
    workMs: (own, leaseMs) => (own.chance(0.9) ? own.between(0, 50) : varied.workMs(own, leaseMs)),
    stalls: 0,
  };
}

/** Holds last for minutes. Callers rarely poll, so that a few hundred requests cover an hour. */
export function longHolds(random: SeededRandom): Style {
  const workMsMax = random.pick([180_000, 1_800_000]);
  return {
    clients: 2,
    threads: 1,
    calls: ['try'],
    kinds: ['lock'],
    leasesMs: [random.pick([60_000, 90_000])],
    idleMs: (own) => (own.chance(0.5) ? logUniform(own, 10, 1_000) : own.between(0, 60_000)),
    workMs: (own) => own.between(0, workMsMax),
    operatorIdleMsMax: 280_000,
    deletions: 0.7,
    memberships: 0,
    stalls: 0.7,
  };
}
