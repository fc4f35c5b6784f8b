/** The manual's worker that takes jobs from a table. */
import { EventEmitter } from 'node:events';
import { transactions } from '../../lib/transaction/index.ts';
import type { Recipe } from './load.ts';
import { promise, QUIET } from './promise.ts';
import type { World } from './world.ts';

type Worker = Recipe<Promise<unknown>>;

const block = { path: 'examples/recipes/job-queue.md', has: 'attribute_not_exists(outcome)' };
const tables = { jobs: ['id'] } as const;
const PAGE_SIZE = 2;

/** The table of jobs. Virtual time has no SDK, so its scan is made of reads. */
async function createJobs(world: World, ids: readonly string[]) {
  const store = transactions(world.observer(), { tables });
  await store.transact((tx) => {
    for (const id of ids) tx.put('jobs', { id });
  });
  const read = async (id: string) => (await store.read([['jobs', { id }]]))[0] ?? {};
  const scan = async ({ ExclusiveStartKey: start = 0 }) => {
    const end = start + PAGE_SIZE;
    const jobs = await Promise.all(ids.slice(start, end).map(read));
    if (world.random.chance(0.1)) throw new Error('the scan has timed out');
    const Items = jobs.filter(({ outcome }) => outcome === undefined);
    return { Items, LastEvaluatedKey: end < ids.length ? end : undefined };
  };
  return { read, scan };
}

/** Starts a worker, whose work on each job takes as long as `begin` says. */
function start(world: World, worker: Worker, documents: object, begin: (id: string) => number) {
  const { holdfast, sleep, kill } = world.process('worker');
  const work = async (id: string) => {
    const durationMs = begin(id);
    await (durationMs === Infinity ? new Promise(() => {}) : sleep(durationMs));
    return { durationMs };
  };
  const process = Object.assign(new EventEmitter(), { hasExited: false, exit });
  function exit(): void {
    process.hasExited = true;
    kill();
  }
  const provided = { holdfast, documents, work, process, console: QUIET };
  worker(provided, { 'node:timers/promises': { setTimeout: sleep } }).catch(() =>
    world.check(false, 'a worker has crashed'),
  );
  return { process, kill };
}

promise<Promise<unknown>>(
  'each job gets an outcome within three attempts, whatever hangs',
  {
    block,
    tables,
    controls: [
      { find: ', stuckAfterMs: 60_000', replace: '', violation: 'a job stays open' },
      { find: 'attempts: 1', replace: 'attempts: 0', violation: 'too many attempts' },
      { find: 'tx.guard(hold); //', replace: '//', violation: 'a late result is recorded' },
      { find: ' || job.outcome', replace: '', violation: 'a finished job runs again' },
      { find: '.catch(console.error)', replace: '', violation: 'a worker has crashed' },
    ],
  },
  async (world, worker) => {
    const durationsMs: Record<string, readonly number[]> = {
      'always hangs': [],
      quick: [1_000, 1_000, 1_000],
      'hangs once': [Infinity, 1_000, 1_000],
      'wakes up late': [200_000, 1_000, 1_000],
      slow: [40_000, 40_000, 40_000],
    };
    const ids = Object.keys(durationsMs);
    const jobs = await createJobs(world, ids);
    const attempts = new Map<string, number>();
    const begin = (id: string) => {
      const earlier = attempts.get(id) ?? 0;
      attempts.set(id, earlier + 1);
      world.check(earlier < 3, 'too many attempts');
      void jobs.read(id).then(({ outcome }) => world.check(!outcome, 'a finished job runs again'));
      return durationsMs[id]?.[earlier] ?? Infinity;
    };
    const workers = [1, 2, 3].map(() => start(world, worker, jobs, begin));
    await world.sleep(world.random.between(0, 100_000));
    world.random.pick(workers).kill();
    await world.sleep(500_000);
    const items = await Promise.all(ids.map(jobs.read));
    for (const { outcome, result } of items) {
      const { durationMs = 0 } = (result ?? {}) as { durationMs?: number };
      world.check(outcome !== undefined, 'a job stays open');
      world.check(durationMs < 60_000, 'a late result is recorded');
    }
    world.check(
      items.some(({ outcome }) => outcome === 'done'),
      'no job is done',
    );
  },
);

promise<Promise<unknown>>(
  'on SIGTERM, a worker finishes its job, and exits within its grace period',
  {
    block,
    tables,
    faults: { duplicated: 0.3 },
    controls: [
      { find: 'if (isStopping) break;', replace: '', violation: 'killed by the platform' },
      { find: '(isStopping = true)', replace: 'process.exit()', violation: 'an attempt is lost' },
    ],
  },
  async (world, worker) => {
    for (const durationMs of [50_000, Infinity]) {
      const first = `first/${durationMs}`;
      const jobs = await createJobs(world, [first, `second/${durationMs}`]);
      let hasBegun = false;
      const { process } = start(world, worker, jobs, () => {
        hasBegun = true;
        return durationMs;
      });
      while (!hasBegun) await world.sleep(100);
      process.emit('SIGTERM');
      await world.sleep(80_000);
      world.check(process.hasExited, 'killed by the platform');
      const { outcome } = await jobs.read(first);
      world.check(durationMs === Infinity || outcome === 'done', 'an attempt is lost');
    }
  },
);

promise<Promise<unknown>>(
  'a worker skips a taken job silently, but logs an outage of the locks',
  {
    block,
    tables,
    faults: {},
    controls: [
      { find: "(error, 'acquire-timeout')", replace: '(error)', violation: 'the outage is silent' },
      {
        find: "!isHoldfastError(error, 'acquire-timeout')",
        replace: 'true',
        violation: 'a taken job is logged',
      },
    ],
  },
  async (world, worker) => {
    await world.observer().lock('job/7').acquire();
    const { holdfast, network } = world.table.process('worker');
    const documents = { scan: async () => ({ Items: [{ id: '7' }] }) };
    let errors = 0;
    void worker(
      { holdfast, documents, process: new EventEmitter(), console: { error: () => (errors += 1) } },
      { 'node:timers/promises': { setTimeout: (ms: number) => world.sleep(ms) } },
    );
    await world.sleep(8_000);
    world.check(errors === 0, 'a taken job is logged');
    network.isolate();
    await world.sleep(8_000);
    world.check(errors > 0, 'the outage is silent');
  },
);

promise<Promise<unknown>>(
  'a worker logs each attempt whose work has timed out on a lock of its own',
  {
    block,
    tables,
    faults: {},
    controls: [{ find: 'hasRun || ', replace: '', violation: 'a failed attempt is silent' }],
  },
  async (world, worker) => {
    await createJobs(world, ['7']);
    await world.observer().lock('printer').acquire();
    const { holdfast, sleep } = world.process('worker');
    const documents = { scan: async () => ({ Items: [{ id: '7' }] }) };
    const work = () => holdfast.lock('printer').acquire({ timeoutMs: 1_000 });
    let errors = 0;
    const console = { error: () => (errors += 1) };
    void worker(
      { holdfast, documents, work, process: new EventEmitter(), console },
      { 'node:timers/promises': { setTimeout: sleep } },
    );
    await world.sleep(30_000);
    world.check(errors === 3, 'a failed attempt is silent');
  },
);
