/** Other programs in the circumstances that a rare mechanism needs. Chance alone seldom draws those. */
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Dice } from '../dice.ts';
import type { Period } from '../history.ts';
import type { Load } from '../load.ts';
import { type Program, program } from '../program.ts';
import { DEPLOYS } from './deploys.ts';
import { EFFECTS } from './effects.ts';
import { LIMITS } from './limits.ts';
import { READERS } from './readers.ts';
import { WATCHERS } from './watchers.ts';
import { WRITERS } from './writers.ts';

type Aim = (dice: Dice) => { readonly load: Partial<Load>; readonly history: readonly Period[] };

const PLAIN = { isCrowd: false, burst: 1, timeoutMs: undefined, signalMs: undefined };
const ALWAYS = { round: 0, offsetMs: -1, forMs: undefined, pauseMs: undefined };
const SILENT = { ...ALWAYS, kind: 'outage', share: 1, fault: 'request lost', hits: 'all' } as const;

function aimed(base: Program, aim: Aim): Program {
  return {
    ...base,
    aim(dice, drawn) {
      const { load, history } = aim(dice);
      // A function's timeout must leave time for the mechanism.
      const lambdaMs = drawn.load.lambdaMs && dice.logInteger(15_000, 60_000);
      return { load: { ...drawn.load, ...PLAIN, lambdaMs, ...load }, history };
    },
  };
}

function slow(dice: Dice, fromMs: number, toMs: number): Period {
  return { ...ALWAYS, kind: 'slow', tripMs: dice.logUniform(fromMs, toMs), spread: 0.2 };
}

/** Rare calls on a table that stays slow, and sometimes loses a request. */
const quietAndSlow: Aim = (dice) => ({
  load: { processes: 1, rounds: 6, isRegular: true, gapMs: dice.logUniform(130_000, 1_200_000) },
  history: [slow(dice, 1_000, 4_000), { ...SILENT, kind: 'errors', share: dice.between(0, 0.3) }],
});

/** The table has never responded to the process, and comes up after a while. */
const silentAtFirst: Aim = (dice) => ({
  load: { processes: 1, rounds: 8, isRegular: true, gapMs: 10_000 },
  history: [{ ...SILENT, forMs: dice.logUniform(9_000, 60_000) }],
});

/** A call has time for one slow request, but not for its retry. */
const tooSlowToRetry: Aim = (dice) => {
  const tripMs = dice.logUniform(1_100, 2_000);
  const calls = { rounds: 8, burst: 2, isRegular: true, timeoutMs: Math.ceil(1.3 * tripMs) };
  return {
    load: { ...calls, processes: 1, gapMs: dice.logUniform(130_000, 1_200_000) },
    history: [slow(dice, tripMs, tripMs)],
  };
};

/** Holds of about a second, which is where hand-overs stop. */
const holdingBriefly = program({
  draw: () => ({}),
  deploy: ({ luck }) => ({
    start:
      ({ holdfast, clock }) =>
      () =>
        holdfast.lock('ledger').using(() => sleep(clock, luck.logUniform(300, 3_000))),
  }),
});

/** A service is closed during work that ignores its signal. */
const closedAtWork = program({
  needsService: true,
  draw: (dice) => ({ workMs: dice.logUniform(3_000, 40_000) }),
  deploy: ({ lib, trace }, { workMs }) => ({
    start({ holdfast, clock }) {
      const work = () => sleep(clock, workMs);
      void sleep(clock, 1_000).then(async () => trace.note('closed', await holdfast.close()));
      return ({ id }) =>
        Promise.allSettled([holdfast.lock(id).using(work), lib.once(holdfast, id, work)]);
    },
  }),
});

/** A semaphore with room for every caller. */
const admitting = program({
  draw: () => ({}),
  deploy: ({ lib }) => ({
    start:
      ({ holdfast }) =>
      () =>
        lib.semaphore(holdfast, 'uploads', { permits: 50 }).using(({ token }) => token),
  }),
});

/** Calls that wait for as long as the table is unavailable. */
const waitingForTable = program({
  draw: () => ({}),
  deploy: ({ lib }) => ({
    start:
      ({ holdfast }) =>
      ({ id }) =>
        Promise.allSettled([
          lib.ids(holdfast, id).ready({ timeoutMs: 600_000 }),
          lib.group(holdfast, 'servers').atLeast(1),
        ]),
  }),
});

const withFallback = { ...READERS.valueFor, draw: () => ({ changes: 2, hasFallback: true }) };

/** One of the servers is dead, and the pipeline waits long enough to leave it out. */
const withDeadServer: Program = {
  ...DEPLOYS.converged,
  draw: (dice, load) => ({
    ...DEPLOYS.converged.draw(dice, load),
    hasDead: true,
    quorum: undefined,
    silentAfterMs: 15_000,
    waitMs: 90_000,
  }),
};
const ONE_DEPLOY = { processes: 1, rounds: 1, lambdaMs: undefined, frozenClock: undefined };

export const AIMED = {
  rareSlowRead: aimed(READERS.leader, quietAndSlow),
  rareSlowRefresh: aimed(READERS.get, quietAndSlow),
  recheck: aimed(withFallback, (dice) => ({
    load: {
      processes: 1,
      rounds: 8,
      gapMs: dice.logUniform(10_000, 60_000),
      ...dice.pick([{}, {}, { timeoutMs: 3_000 }, { lambdaMs: 4_000 }]),
    },
    history: [{ ...SILENT, forMs: dice.logUniform(60_000, 300_000) }],
  })),
  /** An outage outlasts pauses of many minutes, after which a reader may have forgotten it. */
  lateRecheck: aimed(withFallback, (dice) => ({
    load: { processes: 1, rounds: 6, gapMs: dice.logUniform(200_000, 1_200_000) },
    history: [SILENT],
  })),
  rareSlowTake: aimed(LIMITS.tryTake, tooSlowToRetry),
  /** Long-running calls meet an outage that outlasts the retries of a request. */
  interruptedJoin: aimed(WRITERS.join, (dice) => ({
    load: { processes: 2, rounds: 6, isRegular: true, gapMs: 5_000, timeoutMs: 90_000 },
    history: [{ ...SILENT, round: dice.pick([0, 3]), forMs: dice.logUniform(15_000, 60_000) }],
  })),
  /** A wait for the table lasts until the deadline of its invocation. */
  endlessWait: aimed(waitingForTable, (dice) => ({
    load: { processes: 1, rounds: 3, gapMs: 70_000, lambdaMs: dice.logInteger(15_000, 60_000) },
    history: [{ ...SILENT, round: dice.pick([0, 1]) }],
  })),
  firstDocument: aimed(WATCHERS.watchDocument, silentAtFirst),
  firstView: aimed(WATCHERS.watchGroup, silentAtFirst),
  firstLeader: aimed(WATCHERS.watchLeader, silentAtFirst),
  /** A subscriber's extra read is lost or late, so a copy follows. */
  copiedRead: aimed(READERS.subscriberOfSeveral, (dice) => ({
    load: { processes: 1, rounds: 20, gapMs: dice.logUniform(200, 2_000) },
    history: [
      {
        ...SILENT,
        kind: 'errors',
        share: 0.3,
        fault: dice.pick(['request lost', 'throttled'] as const),
      },
    ],
  })),
  /** An outage begins while work is running, and outlasts the usual retries of a request. */
  lateRecord: aimed(EFFECTS.once, (dice) => ({
    load: { rounds: 3, burst: 3, gapMs: 40 },
    history: [
      { ...SILENT, offsetMs: dice.logUniform(40, 150), forMs: dice.logUniform(9_000, 60_000) },
    ],
  })),
  /** Many processes take free permits at once, so that some lose several races in a row. */
  rush: aimed(admitting, (dice) => ({
    load: { processes: 20, rounds: 2, burst: 20, gapMs: dice.logUniform(10, 200) },
    history: [],
  })),
  handOver: aimed(holdingBriefly, (dice) => ({
    load: { processes: 6, rounds: 4, burst: 2, gapMs: dice.logUniform(3_000, 10_000) },
    history: [],
  })),
  /** Single reads fail, which must not count as an outage of the servers. */
  throttledDeploy: aimed(withDeadServer, (dice) => ({
    load: ONE_DEPLOY,
    history: [
      {
        ...SILENT,
        kind: 'errors',
        hits: 'reads',
        ...dice.pick([
          { fault: 'throttled', share: dice.between(0.1, 0.4) },
          { fault: 'request lost', share: dice.between(0.03, 0.15) },
        ] as const),
      },
    ],
  })),
  /** An outage keeps live servers silent, from the first read of the wait or from a later one. */
  interruptedDeploy: aimed(withDeadServer, (dice) => ({
    load: ONE_DEPLOY,
    history: [
      {
        ...SILENT,
        offsetMs: dice.chance(0.6) ? -1 : dice.logUniform(100, 5_000),
        forMs: dice.logUniform(3_000, 40_000),
      },
    ],
  })),
  shutdown: aimed(closedAtWork, () => ({
    load: { processes: 1, rounds: 1 },
    history: [],
  })),
};
