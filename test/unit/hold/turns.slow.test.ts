import { expect, test } from 'vitest';
import type { Hold } from '../../../lib/hold/hold.ts';
import { unitsOf } from '../../../lib/hold/rows.ts';
import { sleep } from '../../../lib/util/clock.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { type HoldProcess, HoldStage } from '../../support/holds.ts';

const LOST_RESPONSE = { kind: 'delay', byMs: 0, losesAnswer: true } as const;

/** A job has all units. The other processes can queue their callers before `endBatch`. */
async function behindJob(limit: number, library?: Library) {
  const stage = new HoldStage(library);
  const [job, server] = [stage.process('job'), stage.process('server')];
  const all = job.queue({ limit, units: limit });
  const batch = await stage.run(all.acquire());
  const holds: Hold[] = [];
  const ask = (process: HoldProcess, count: number, signal?: AbortSignal) => {
    const call = async () => holds.push(await process.queue({ limit }).acquire({ signal }));
    void Promise.allSettled(Array.from({ length: count }, call));
  };
  /** Lets a second job queue behind the callers, and ends the first job's hold. */
  const endBatch = async (beforeRelease?: () => void) => {
    await stage.advance(600);
    void stage.process('next job').queue({ limit, units: limit }).acquire();
    await stage.advance(600);
    beforeRelease?.();
    await stage.run(batch.release());
    await stage.advance(300);
  };
  return { stage, server, holds, ask, endBatch };
}

test('one write takes permits for all waiting callers, each with a token of its own', async () => {
  const { server, holds, ask, endBatch } = await behindJob(10);
  ask(server, 6);
  await endBatch(() => server.sent.splice(0));
  expect(server.sent.filter((name) => name !== 'read')).toEqual(['taken']);
  expect(new Set(holds.map(({ token }) => token)).size).toBe(6);
});

guarantee(
  'simultaneous turns of two servers take no more permits than exist',
  { without: 'companions-need-no-units' },
  async (library) => {
    const { stage, server, holds, ask, endBatch } = await behindJob(10, library);
    ask(server, 10);
    ask(stage.process('other server'), 10);
    await endBatch(() => server.next('taken', { kind: 'delay', byMs: 200 }));
    expect(holds.length).toBeGreaterThan(2);
    return unitsOf(holds) <= 10;
  },
);

test('simultaneous turns fill the row of a large semaphore without overfilling it', async () => {
  const { stage, server, holds, ask, endBatch } = await behindJob(500);
  ask(server, 50);
  ask(stage.process('other server'), 50);
  await endBatch(() => server.next('taken', { kind: 'delay', byMs: 200 }));
  expect([holds.length, server.count('released')]).toEqual([63, 0]);
});

guarantee(
  'the permits of a turn are freed if its response is lost and its callers give up',
  { without: 'companions-stay-behind' },
  async (library) => {
    const { stage, server, ask, endBatch } = await behindJob(10, library);
    const giveUp = new AbortController();
    ask(server, 4, giveUp.signal);
    await endBatch(() => server.next('taken', LOST_RESPONSE));
    expect(stage.holders()).toHaveLength(4);
    giveUp.abort();
    await stage.advance(2_000);
    return stage.holders().join() === 'next job';
  },
);

/** The first of two callers of a server has the lock, and has asked for a guard. */
async function guardedTurn(library: Library) {
  const scene = await behindJob(1, library);
  scene.ask(scene.server, 2);
  await scene.endBatch();
  const first = scene.holds[0] as Hold;
  return { ...scene, first, check: first.check() };
}

guarantee(
  'the next caller of a guarded turn has a larger token, and the old guard is refused',
  { without: 'pass-on-after-guard' },
  async (library) => {
    const { stage, holds, first, check } = await guardedTurn(library);
    await stage.run(first.release());
    expect(holds[1]?.token).toBeGreaterThan(first.token);
    const late = stage.tables.write({ ...check, kind: 'update', update: 'SET x = :token' });
    return late.kind === 'refused';
  },
);

guarantee(
  'a guarded hold that an operator has ended is not reissued',
  { without: 'reissue-without-the-entry' },
  async (library) => {
    const { stage, holds, first } = await guardedTurn(library);
    await stage.run(stage.process('operator').holdfast.lock('it').end(first.grant.id));
    const { outcome } = await stage.run(first.release());
    return outcome === 'lost' && holds.length === 1;
  },
);

guarantee(
  'a reissue without a response leaves the lock to the next process',
  { without: 'heir-stays-behind' },
  async (library) => {
    const { stage, server, first } = await guardedTurn(library);
    server.next('taken', LOST_RESPONSE);
    expect(await stage.run(first.release())).toEqual({ outcome: 'released' });
    await stage.advance(1_000);
    return stage.holders().join() === 'next job';
  },
);

guarantee(
  'a short call waits for only one guarded hold of another process’s backlog',
  { without: 'guarded-turn-ignores-its-wait' },
  async (library) => {
    const stage = new HoldStage(library);
    const [worker, web] = await stage.processes('worker', 'web');
    const task = (hold: Hold) => hold.guard() && sleep(worker.clock, 200);
    for (let count = 0; count < 20; count += 1) void worker.holdfast.lock('it').using(task);
    await stage.advance(100);
    const request = web.holdfast.lock('it').using(() => true, { timeoutMs: 500 });
    return stage.run(request.catch(() => false));
  },
);

/** A pool of four permits, which a job in a loop takes for a second at a time. */
async function poolBesideJob(library: Library) {
  const stage = new HoldStage(library);
  const [job, server] = await stage.processes('job', 'server');
  const all = library.semaphore(job.holdfast, 'it', { permits: 4 });
  const batches = { count: 0 };
  const runJob = async () => {
    for (; ; batches.count += 1) await all.using(() => sleep(job.clock, 1_000), { permits: 4 });
  };
  void runJob();
  await stage.advance(100);
  return { stage, batches, pool: library.semaphore(server.holdfast, 'it', { permits: 4 }) };
}

guarantee(
  'a turn leaves room for the nested calls of its callers',
  { without: 'turn-fills-the-pool-with-outer-calls' },
  async (library) => {
    const { stage, pool } = await poolBesideJob(library);
    const inner = () => pool.using(() => sleep(stage.clock, 20), { timeoutMs: 5_000 });
    const calls = Array.from({ length: 12 }, () => pool.using(inner));
    const results = await stage.run(Promise.allSettled(calls));
    return results.every(({ status }) => status === 'fulfilled');
  },
);

guarantee(
  'two workers in a loop get several rounds in each turn',
  { without: 'turn-leaves-no-heir' },
  async (library) => {
    const { stage, batches, pool } = await poolBesideJob(library);
    const work = async () => {
      for (let round = 0; round < 10; round += 1) await pool.using(() => sleep(stage.clock, 300));
    };
    await stage.run(Promise.all([work(), work()]));
    return batches.count <= 5;
  },
);
