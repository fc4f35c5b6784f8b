import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { CloseReport, Hold, Holdfast } from '../../../lib/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { allowWarning, captureWarnings } from '../../support/stage/warnings.ts';

/** The common part of all kinds of holds. */
interface AnyHold {
  readonly signal: AbortSignal;
  remainingMs(): number;
}

type Body = (hold: AnyHold) => Promise<string>;
type Use = (library: Library, holdfast: Holdfast, body: Body) => Promise<string>;

/** Shorter than the time that closing waits. */
const LEASE = { leaseMs: 6_000 };

/** Every function of the library that runs a body under mutual exclusion. */
const KINDS: Readonly<Record<string, Use>> = {
  'a lock': (_, holdfast, body) => holdfast.lock('it').using(body, LEASE),
  'a permit': (library, holdfast, body) =>
    library.semaphore(holdfast, 'it', { permits: 1 }).using(body, LEASE),
  'a writer': (library, holdfast, body) =>
    library.readWriteLock(holdfast, 'it').write.using(body, LEASE),
  'a leader': async (_, holdfast, body) =>
    (await holdfast.election('it').lead('address', body, LEASE)) ?? 'not elected',
};

const CLOSES_AT_MS = 1_000;

/** Outcome of closing a process that works while another one waits. */
interface Ending {
  /** Return value or error of the first process's call. */
  readonly result: unknown;
  readonly report: CloseReport;
  readonly closedAtMs: number;
  readonly workEndedAtMs: number;
  /** Start of the second process's work, and the time left on the first one's hold then. */
  readonly nextAtMs: number;
  readonly remainingMs: number;
}

/** Closes a process whose work takes `workMs` and ignores its signal. */
async function closeUnder(library: Library, kind: string, workMs: number): Promise<Ending> {
  const stage = new Stage(library);
  const { clock } = stage;
  const use = KINDS[kind] as Use;
  const [a, b] = [stage.process('a'), stage.process('b')];
  let workEndedAtMs = Number.POSITIVE_INFINITY;
  let held: AnyHold | undefined;
  const working = use(library, a.holdfast, async (hold) => {
    held = hold;
    await sleep(clock, workMs);
    workEndedAtMs = clock.monotonicMs();
    return 'done';
  }).catch((error: unknown) => error);
  await clock.advance(CLOSES_AT_MS / 2);
  const next = use(library, b.holdfast, async () => {
    return [clock.monotonicMs(), held?.remainingMs()].join();
  });
  await clock.advance(CLOSES_AT_MS / 2);
  const report = await stage.run(a.holdfast.close());
  const closedAtMs = clock.monotonicMs();
  const [nextAtMs = 0, remainingMs = 0] = (await stage.run(next)).split(',').map(Number);
  const result = await stage.run(working);
  return { result, report, closedAtMs, workEndedAtMs, nextAtMs, remainingMs };
}

describe.each(Object.keys(KINDS))('closing while %s works', (kind) => {
  guarantee(
    'lets nobody else in before the work has ended',
    {
      without: {
        'closing-releases-under-work': 'keepsOthersOut',
        'closing-lets-go-under-work': 'keepsOthersOut',
      },
    },
    async (library) => {
      const { result, workEndedAtMs, nextAtMs } = await closeUnder(library, kind, 9_000);
      return { workFinishes: result === 'done', keepsOthersOut: nextAtMs >= workEndedAtMs };
    },
  );

  guarantee(
    'returns in time, and keeps the hold of work that takes longer',
    { without: { 'renewals-end-with-close': 'keepsOthersOut' } },
    async (library) => {
      const warnings = captureWarnings();
      const ending = await closeUnder(library, kind, 60_000);
      const waitedMs = ending.nextAtMs - ending.workEndedAtMs;
      return {
        returnsInTime: ending.closedAtMs === CLOSES_AT_MS + 10_000,
        workFinishes: ending.result === 'done',
        keepsOthersOut: waitedMs >= 0,
        releasesAfterwards: waitedMs < 3_000,
        isQuiet: warnings.length === 0,
      };
    },
  );

  guarantee(
    'lets the lease expire five minutes later',
    {
      without: {
        'closing-releases-when-it-stops-waiting': 'waitsForLease',
        'overtime-never-ends': 'givesUp',
      },
    },
    async (library) => {
      allowWarning('HOLDFAST_STILL_RUNNING');
      const { remainingMs, closedAtMs, nextAtMs } = await closeUnder(library, kind, 330_000);
      const lateMs = nextAtMs - closedAtMs - 300_000;
      return {
        endsHold: remainingMs === 0,
        waitsForLease: lateMs > 3_000,
        givesUp: lateMs < 12_000,
      };
    },
  );

  guarantee(
    'aborts the signal of the work, which then ends in its own way',
    { without: { 'closing-without-a-word': 'isTold' } },
    async (library) => {
      const stage = new Stage(library);
      const { clock, holdfast } = stage.process('a');
      let reason: unknown;
      const working = (KINDS[kind] as Use)(library, holdfast, async ({ signal }) => {
        while (!signal.aborted) await sleep(clock, 100);
        reason = signal.reason;
        return 'done';
      }).catch(() => 'cut off');
      await stage.advance(CLOSES_AT_MS);
      const { unreleased } = await stage.run(holdfast.close());
      const isTold = reason instanceof library.ClosedError;
      return {
        isTold,
        releasesAll: unreleased.length === 0,
        endsInItsOwnWay: (await stage.run(working)) === 'done',
      };
    },
  );
});

describe('closing', () => {
  test('reports holds that it could not release, as does the unfinished call', async () => {
    allowWarning('HOLDFAST_STILL_RUNNING');
    const { result, report, closedAtMs } = await closeUnder(await loadLibrary(), 'a lock', 330_000);
    expect(closedAtMs).toBe(CLOSES_AT_MS + 10_000);
    expect(report.unreleased).toMatchObject([{ name: "lock 'it'" }]);
    expect(result).toMatchObject({ code: 'hold-ended', reason: 'expired' });
  });

  test('returns the same report the second time, without requests', async () => {
    const stage = new Stage();
    const a = stage.process('a');
    await stage.run(a.holdfast.lock('it').acquire());
    const report = await stage.run(a.holdfast.close());
    const { length } = a.sent;
    expect(await stage.run(a.holdfast.close())).toBe(report);
    await stage.advance(60_000);
    expect(a.sent).toHaveLength(length);
    expect(stage.clock.pendingTimers).toBe(0);
  });

  test('does not wait for a hold that was lost', async () => {
    const stage = new Stage();
    const a = stage.process('a');
    const hold = await stage.run(a.holdfast.lock('it').acquire());
    a.isCutOff = () => true;
    await stage.advance(60_000);
    a.isCutOff = () => false;
    expect(hold.ended).toMatchObject({ reason: 'not-renewed' });
    const beganMs = stage.clock.monotonicMs();
    expect(await stage.run(a.holdfast.close())).toEqual({ unreleased: [] });
    expect(stage.clock.monotonicMs() - beganMs).toBeLessThan(1_000);
  });

  test('refuses later calls without a request', async () => {
    const stage = new Stage();
    const { holdfast, sent } = stage.process('a');
    await stage.run(holdfast.close());
    const closed = { code: 'closed' };
    await expect(holdfast.lock('it').acquire()).rejects.toMatchObject(closed);
    await expect(holdfast.lock('it').tryAcquire()).rejects.toMatchObject(closed);
    await expect(holdfast.election('it').campaign('a')).rejects.toMatchObject(closed);
    expect(sent).toEqual([]);
  });

  test('never starts work with an aborted signal, at whatever step it happens', async () => {
    const begun = [];
    for (let steps = 0; steps < 40; steps += 1) {
      const stage = new Stage();
      stage.travelMs = 0;
      const { holdfast } = stage.process('a');
      let isHeld: boolean | undefined;
      const using = holdfast.lock('it').using(({ signal }) => {
        isHeld = !signal.aborted;
      });
      const ending = using.catch(() => undefined);
      await stage.clock.advance(0);
      for (let step = 0; step < steps; step += 1) await undefined;
      await stage.run(holdfast.close());
      await stage.run(ending);
      begun.push(isHeld);
    }
    expect(begun).not.toContain(false);
  });
});

guarantee(
  'a job that awaits close() is recorded',
  { without: 'close-waits-for-its-caller' },
  async (library) => {
    const table = new library.VirtualTable();
    const { holdfast: first, clock } = table.process('first');
    const second = table.process('second').holdfast;
    let runs = 0;
    const job = async () => {
      runs += 1;
      if (runs === 1) await first.close().then(() => sleep(clock, 100));
    };
    library.once(first, 'it', job).catch(() => {});
    await table.clock.advance(100);
    // The process exits as soon as its own call of close() returns.
    await table.clock.run(first.close());
    clock.stop();
    await table.clock.advance(30_000);
    await table.clock.run(library.once(second, 'it', job));
    return runs === 1;
  },
);

guarantee(
  'work of once() that outlasts close() is recorded, and then no timer is left',
  { without: { 'late-success-unrecorded': 'runsOnce' } },
  async (library) => {
    captureWarnings();
    const stage = new Stage(library);
    const [first, second] = await stage.processes('first', 'second');
    let runs = 0;
    // Too large for a seal, which the release would store in any case.
    const job = async () => {
      await sleep(stage.clock, 40_000);
      runs += 1;
      return 'x'.repeat(10_000);
    };
    library.once(first.holdfast, 'it', job).catch(() => {});
    await stage.advance(CLOSES_AT_MS);
    void first.holdfast.close();
    await stage.run(library.once(second.holdfast, 'it', job));
    await stage.run(second.holdfast.close());
    await stage.advance(20_000);
    return { runsOnce: runs === 1, leavesNoTimer: stage.clock.pendingTimers === 0 };
  },
);

guarantee(
  'after close(), a callback keeps the locks that it has acquired, and those of its nested calls',
  { without: { 'nested-call-loses-its-lock-at-close': 'keepsOuterLock' } },
  async (library) => {
    allowWarning('HOLDFAST_STILL_RUNNING');
    const stage = new Stage(library);
    const [{ holdfast }, rival] = await stage.processes('a', 'rival');
    const step = async () => {
      await holdfast.lock('acquired').acquire();
      await sleep(stage.clock, 60_000);
    };
    const work = (hold: Hold) =>
      Promise.all([
        holdfast.lock('inner').using(step),
        hold.whenEnded().then(() => Promise.reject()),
      ]);
    holdfast
      .lock('outer')
      .using(work)
      .catch(() => {});
    await stage.advance(CLOSES_AT_MS);
    void holdfast.close();
    const isHeld = (name: string) => stage.run(rival.holdfast.lock(name).isHeld());
    await stage.advance(55_000);
    const [keepsOuterLock, keepsAcquiredLock] = [await isHeld('outer'), await isHeld('acquired')];
    await stage.advance(30_000);
    return { keepsOuterLock, keepsAcquiredLock, dropsForgottenLock: !(await isHeld('acquired')) };
  },
);

guarantee(
  'close() reports a hold whose lease runs out while it waits in an outage',
  { without: 'lapsed-hold-unreported' },
  async (library) => {
    const stage = new Stage(library);
    const { holdfast, network } = stage.process('a');
    await stage.run(holdfast.lock('it').acquire({ leaseMs: 3_000 }));
    network.isolate();
    const { unreleased } = await stage.run(holdfast.close());
    return unreleased.map(({ name }) => name).join() === "lock 'it'";
  },
);
