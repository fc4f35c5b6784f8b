import type { Job, WorldOptions } from './hold-world.ts';

/** A few processes that hold resources, and the possible faults. */
export interface HoldWorldPlan {
  readonly options: WorldOptions;
  readonly jobs: readonly Job[];
}

const GUARDED: Job = { isGuarded: true };
/** A further caller in the process of the second job. */
const READER: Job = { with: 1, startMs: 5 };

/**
 * Scenarios that are small enough to explore all or most executions. Those with `kinds` each test
 * one clause of the protocol, and fail without it.
 */
export const HOLD_WORLDS = {
  'lock, two short': { options: { slackMs: 12 }, jobs: [{}, {}] },
  'lock, two rounds each': { options: { slackMs: 12 }, jobs: [{ rounds: 2 }, { rounds: 2 }] },
  'lock, three': { options: { slackMs: 4 }, jobs: [{}, {}, {}] },
  'lock, one under a session': {
    options: { slackMs: 12 },
    jobs: [{ workMs: 4_500, rounds: 2 }, { startMs: 2_040 }],
  },
  'lock, two under sessions': {
    options: { slackMs: 12 },
    jobs: [{ workMs: 2_600 }, { workMs: 2_600 }],
  },
  'lock, without renewals': {
    options: { slackMs: 12 },
    jobs: [
      { isLambda: true, leaseMs: 9_000, workMs: 100, rounds: 2 },
      { isLambda: true, leaseMs: 9_000, workMs: 100 },
    ],
  },
  'semaphore of 2, three want 1': {
    options: { slackMs: 4, limit: 2 },
    jobs: [{ rounds: 2 }, {}, {}],
  },
  'semaphore of 3, one wants 2': {
    options: { slackMs: 4, limit: 3 },
    jobs: [{ units: 2 }, { units: 2 }, { units: 1 }],
  },
  'read-write lock': {
    options: { slackMs: 4, limit: 64 },
    jobs: [{ units: 64 }, { startMs: 1 }, { startMs: 1, workMs: 2_600 }],
  },
  clocks: {
    options: { skewsMs: [-500, 500], wallsMs: [0, -9_000, 9_000] },
    jobs: [{}, { startMs: 7 }],
  },
  'repeated requests': {
    options: { slackMs: 12, kinds: ['twice'], waitMaxMs: 5_000 },
    jobs: [
      { rounds: 2, restMs: 900 },
      { rounds: 2, restMs: 900 },
      { startMs: 1_200, rounds: 2 },
    ],
  },
  'late heartbeats': {
    options: {
      kinds: ['twice', 'late'],
      waitMaxMs: 60_000,
      latenessMs: [6_400, 7_000, 7_600, 8_200, 8_800, 9_400],
    },
    jobs: [{ workMs: 30_000 }, { startMs: 100 }],
  },
  'a repeated join': {
    options: { kinds: ['twice'], waitMaxMs: 2_900, latenessMs: [1_003] },
    jobs: [{ workMs: 1_600, rounds: 2, restMs: 900 }, { startMs: 40 }, { startMs: 3_000 }],
  },
  'a sleeping first waiter': {
    options: { kinds: ['pause'], waitMaxMs: 60_000 },
    jobs: [
      { rounds: 12, restMs: 400 },
      { startMs: 5, rounds: 12, restMs: 500 },
      { startMs: 9, rounds: 12, restMs: 300 },
      { startMs: 12, rounds: 12, restMs: 300 },
    ],
  },
  'a late take under a live session': {
    options: { faultsFromMs: 7_900, kinds: ['late'], latenessMs: [1_500], waitMaxMs: 12_000 },
    jobs: [
      { name: 'other', workMs: 60_000 },
      { with: 0, startMs: 8_000, timeoutMs: 500 },
      { startMs: 12_000 },
    ],
  },
  'the first waiter gives up': {
    options: { limit: 2 },
    jobs: [
      { workMs: 14_000 },
      { units: 2, startMs: 20, timeoutMs: 7_000 },
      { startMs: 40 },
      { startMs: 60 },
      { startMs: 80 },
    ],
  },
  'a late take': {
    options: { kinds: ['late'], latenessMs: [1_003], limit: 2, faultsFromMs: 2_500 },
    jobs: [
      { rounds: 3, restMs: 3_000 },
      { startMs: 300, workMs: 500 },
    ],
  },
  'one session, two locks': {
    options: { slackMs: 12 },
    jobs: [
      { workMs: 7_000 },
      { with: 0, name: 'other', workMs: 7_000 },
      { startMs: 100 },
      { with: 2, name: 'other', startMs: 100 },
    ],
  },
  'wall clocks four minutes ahead': {
    options: { wallsMs: [240_000], faultsFromMs: 60, kinds: ['crash', 'crash-after'] },
    jobs: [{ workMs: 9_000 }, { startMs: 100, workMs: 9_000 }, { startMs: 200 }],
  },
  'an outage of some seconds': {
    options: {
      waitMaxMs: 60_000,
      outage: { client: 'P0', fromMs: 5_920, toMs: 10_300, arriveMs: 15_000 },
    },
    jobs: [
      { name: 'other', workMs: 60_000 },
      { with: 0, startMs: 5_900, workMs: 40_000 },
      { startMs: 6_100, workMs: 3_000 },
    ],
  },
  'only heartbeats are lost': {
    options: {
      waitMaxMs: 60_000,
      outage: { client: 'P0', only: '#session#', fromMs: 5_950, toMs: 30_000, arriveMs: 40_000 },
    },
    jobs: [
      { name: 'other', workMs: 40_000 },
      { with: 0, startMs: 5_900, workMs: 9_000 },
      { name: 'other', startMs: 100 },
      { with: 2, startMs: 6_100 },
    ],
  },
  'a queue that moves fast': {
    options: { slackMs: 4, latenessMs: [1_003, 1_600, 4_000] },
    jobs: [
      { workMs: 5, rounds: 4, restMs: 0 },
      { workMs: 5, rounds: 4, restMs: 0 },
      { workMs: 5, rounds: 3, restMs: 0, timeoutMs: 700 },
    ],
  },
  'a late take from the queue': {
    options: {
      kinds: ['late', 'twice'],
      latenessMs: [1_003, 1_300, 2_000],
      limit: 2,
      waitMaxMs: 60_000,
    },
    jobs: [
      { units: 2, workMs: 300 },
      { startMs: 50, timeoutMs: 1_200 },
      { units: 2, startMs: 60, timeoutMs: 1_200 },
      { startMs: 70, workMs: 2_500 },
    ],
  },
  'a late first heartbeat': {
    options: {
      kinds: ['twice', 'late'],
      waitMaxMs: 60_000,
      faultsFromMs: 1_900,
      latenessMs: [7_000, 9_000, 10_500],
    },
    jobs: [{ workMs: 30_000 }, { startMs: 100 }],
  },
  'a replica without the session': {
    options: { kinds: ['stale'], waitMaxMs: 60_000 },
    jobs: [{ workMs: 20_000 }, { startMs: 100 }],
  },
  'lagging replicas': {
    options: { slackMs: 12, kinds: ['stale'], waitMaxMs: 1_500 },
    jobs: [{ workMs: 100 }, { workMs: 100, rounds: 2 }, { startMs: 3, workMs: 100 }],
  },
  'a reader and a writer that convert': {
    options: { slackMs: 8, limit: 64 },
    jobs: [{ units: 64, changes: 2 }, { startMs: 2 }, { startMs: 120, units: 64 }],
  },
  'a downgrade that arrives after the next upgrade': {
    options: {
      limit: 64,
      // The writer may crash, and its lease is long so that no bind cancels the downgrade.
      waitMaxMs: 80_000,
      outage: { client: 'P0', fromMs: 12, toMs: 9_000, arriveMs: 20_000 },
    },
    jobs: [
      { units: 64, changes: 2, changeAfterMs: 1, workMs: 15_000, leaseMs: 75_000 },
      { startMs: 21_000 },
    ],
  },
  'two readers that want to write': {
    options: { slackMs: 8, limit: 64 },
    jobs: [{ changes: 1 }, { changes: 1 }],
  },
  'ended by an operator': {
    options: { waitMaxMs: 12_000 },
    jobs: [
      { workMs: 60_000 },
      { startMs: 100, workMs: 20_000 },
      { startMs: 500, isOperator: true },
      { startMs: 9_000, isOperator: true },
    ],
  },
  'a pool that shrinks': {
    options: { slackMs: 12, limit: 3 },
    jobs: [
      { units: 2 },
      { units: 2, startMs: 5 },
      { startMs: 53, resizesTo: 2, workMs: 300 },
      { startMs: 49 },
    ],
  },
  'passed on in a process': {
    options: { slackMs: 12 },
    jobs: [{}, { with: 0 }, { with: 0 }, { startMs: 2 }],
  },
  'a turn of guarded callers': {
    options: { slackMs: 12 },
    jobs: [GUARDED, { ...GUARDED, with: 0 }, { with: 0 }, { startMs: 2 }],
  },
  'a turn that an operator ends': {
    options: { slackMs: 4 },
    jobs: [{ ...GUARDED, workMs: 300 }, { with: 0 }, { startMs: 100, isOperator: true }],
  },
  'a turn beside another holder': {
    // The other holder takes while the write that passes the permits on is under way.
    options: { slackMs: 4, limit: 3, outage: { client: 'P0', fromMs: 4, toMs: 90, arriveMs: 800 } },
    jobs: [
      { ...GUARDED, units: 2 },
      { units: 2, with: 0 },
      { startMs: 100, rounds: 3 },
    ],
  },
  'a turn that passes a larger waiter': {
    options: { limit: 3, kinds: ['late', 'twice'], latenessMs: [1_003] },
    jobs: [{ workMs: 200 }, { with: 0 }, { with: 0 }, { with: 0 }, { units: 3, startMs: 1 }],
  },
  'a turn of readers before a writer': {
    options: { slackMs: 8, limit: 64 },
    jobs: [{ units: 64, rounds: 2, restMs: 0 }, { startMs: 5 }, READER, READER],
  },
  'two turns that want the last permit': {
    options: { slackMs: 12, limit: 3 },
    jobs: [
      { units: 3, rounds: 2, restMs: 0, workMs: 200 },
      { startMs: 5, workMs: 500 },
      READER,
      { startMs: 5, workMs: 500 },
      { ...READER, with: 3 },
    ],
  },
} satisfies Readonly<Record<string, HoldWorldPlan>>;
