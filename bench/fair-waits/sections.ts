import { atFullSize, atMost, type Figure, type Scale } from '../common/report.ts';
import { range } from '../common/statistics.ts';
import { type Callers, Scene } from './scene.ts';

const GUARDED = { resource: 'lock', holdMs: 10, isGuarded: true } as const;
const WORKER = { resource: 'lock', holdMs: 300 } as const;

const sizeOf = (scale: Scale) =>
  scale === 'full' ? { seeds: [1, 2, 3, 4, 5], forMs: 120_000 } : { seeds: [1], forMs: 3_000 };
const times = <Result>(length: number, make: (index: number) => Result) =>
  Array.from({ length }, (_, index) => make(index));
const longestSeconds = (waitsMs: readonly number[]) => Math.max(...waitsMs) / 1_000;

function worstOf(name: string, values: number[], unit: string, limit?: number): Figure {
  const value = Math.max(...values);
  const target = limit === undefined ? undefined : atMost(value, limit);
  return { name, value, unit, spread: range(values, 2), target };
}

interface ServerLoad {
  readonly requests: Callers;
  readonly perSecond: number;
  readonly worker: Callers;
  readonly workers: number;
  /** Limit of a request's wait, in seconds. */
  readonly limit: number;
}

const BESIDE_THREE = { requests: GUARDED, worker: WORKER, workers: 3 };
const SERVER_LOADS: Readonly<Record<string, ServerLoad>> = {
  '3 guarded requests a second, 3 workers of 300 ms': { ...BESIDE_THREE, perSecond: 3, limit: 1.5 },
  '30 guarded requests a second, the same workers': { ...BESIDE_THREE, perSecond: 30, limit: 4 },
  '8 guarded requests of 40 ms a second, 7 workers of 150 ms': {
    requests: { ...GUARDED, holdMs: 40 },
    perSecond: 8,
    worker: { ...WORKER, holdMs: 150 },
    workers: 7,
    limit: 4,
  },
  '5 requests of 60 ms a second, 2 jobs of 4 s': {
    requests: { resource: 'lock', holdMs: 60 },
    perSecond: 5,
    worker: { ...WORKER, holdMs: 4_000 },
    workers: 2,
    limit: 20,
  },
  '12 readers of 200 ms a second, 2 writers of 400 ms': {
    requests: { resource: 'read', holdMs: 200 },
    perSecond: 12,
    worker: { resource: 'write', holdMs: 400 },
    workers: 2,
    limit: 4,
  },
};

async function serve(load: ServerLoad, seed: number, forMs: number) {
  const scene = new Scene(seed);
  const isOver = () => scene.nowMs >= forMs;
  const workers = times(load.workers, (at) => scene.loop(`worker-${at}`, load.worker, isOver));
  const requests = await scene.run(scene.serve('server', load.requests, load.perSecond, forMs));
  return { requests, workers: (await scene.run(Promise.all(workers))).flat() };
}

export const server = atFullSize({
  name: 'server',
  async run(scale) {
    const { seeds, forMs } = sizeOf(scale);
    const figures: Figure[] = [];
    for (const [name, load] of Object.entries(SERVER_LOADS)) {
      const runs = await Array.fromAsync(seeds, (seed) => serve(load, seed, forMs));
      const longest = (who: 'requests' | 'workers') => runs.map((run) => longestSeconds(run[who]));
      figures.push(
        worstOf(name, longest('requests'), 's', load.limit),
        worstOf('  its workers', longest('workers'), 's'),
      );
    }
    return {
      title: "Longest wait of one server's requests, beside workers in a loop",
      method: `The worst of ${seeds.length} runs of ${forMs / 1_000} s, with random arrivals`,
      figures,
    };
  },
});

export const saturated = atFullSize({
  name: 'saturated',
  async run(scale) {
    const { seeds, forMs } = sizeOf(scale);
    const measure = async (servers: number, callers: number, seed: number) => {
      const scene = new Scene(seed);
      const isOver = () => scene.nowMs >= forMs / 4;
      const loop = (at: number) => scene.loop(`server-${at % servers}`, GUARDED, isOver);
      await scene.run(Promise.all(times(servers * callers, loop)));
      return scene.writeUnits / scene.holds;
    };
    const figures: Figure[] = [];
    for (const [servers, callers] of [
      [4, 20],
      [7, 12],
    ] as const) {
      const units = await Array.fromAsync(seeds, (seed) => measure(servers, callers, seed));
      figures.push(worstOf(`${servers} servers with ${callers} callers`, units, 'units', 1.2));
    }
    return {
      title: 'Write units for each hold, among servers whose guarded callers never pause',
      method: `The worst of ${seeds.length} runs of ${forMs / 4_000} s`,
      figures,
    };
  },
});

interface Batch extends Callers {
  readonly calls: number;
  /** Further calls of the batch's process in each second. */
  readonly trickle?: number;
}

const BATCHES: Readonly<Record<string, Batch>> = {
  '1,000 calls of 20 ms on a lock': { resource: 'lock', holdMs: 20, calls: 1_000 },
  '150 calls of 170 ms on a lock': { resource: 'lock', holdMs: 170, calls: 150 },
  '700 guarded calls, and 2 more a second': { ...GUARDED, holdMs: 25, calls: 700, trickle: 2 },
  '1,000 calls of 250 ms on 10 permits': { resource: 'permit', holdMs: 250, calls: 1_000 },
};

async function waitBeside({ calls, trickle, ...callers }: Batch, seed: number, share: number) {
  const scene = new Scene(seed);
  const forMs = 20_000 * share;
  const work: Promise<unknown>[] = times(calls * share, () => scene.call('batch', callers));
  if (trickle !== undefined) work.push(scene.serve('batch', callers, trickle, forMs));
  const waitsMs: number[] = [];
  // One at a time, so that no rare caller waits for another.
  while (scene.nowMs < forMs)
    waitsMs.push(...(await scene.run(scene.serve('rare', callers, 1, 1))));
  await scene.run(Promise.all(work));
  return longestSeconds(waitsMs);
}

export const batch = atFullSize({
  name: 'batch',
  async run(scale) {
    const { seeds } = sizeOf(scale);
    const share = scale === 'full' ? 1 : 0.1;
    const figures: Figure[] = [];
    for (const [name, load] of Object.entries(BATCHES)) {
      const waits = await Array.fromAsync(seeds, (seed) => waitBeside(load, seed, share));
      figures.push(worstOf(name, waits, 's', 2.5));
    }
    return {
      title: 'Longest wait of a rare caller, beside a batch of another process',
      method: `The worst of ${seeds.length} runs, in which it asks about a second after each hold`,
      figures,
    };
  },
});
