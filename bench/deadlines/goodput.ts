import { sleep } from '../../lib/core/util/clock.ts';
import type { Holdfast, WaitOptions } from '../../lib/index.ts';
import { SeededRandom, VirtualTable } from '../../lib/testing/index.ts';
import type { Transaction } from '../../lib/transaction/index.ts';
import { loadRelease } from '../../test/simulation/simulator/releases.ts';
import { withSockets } from '../../test/support/stage/sockets.ts';

type Library = ReturnType<typeof loadRelease>;
type Call = (
  library: Library,
  holdfast: Holdfast,
  key: string,
  wait: WaitOptions,
) => Promise<unknown>;

const TABLES = { orders: ['id'] } as const;
const LIMIT = { limit: 100, perMs: 60_000 };

async function insertOrder(tx: Transaction, id: string): Promise<void> {
  if ((await tx.get('orders', { id })) === undefined) tx.put('orders', { id });
}

const placeOrder =
  (optionsOf: (id: string) => { key?: string }): Call =>
  ({ transactions }, holdfast, id, wait) =>
    transactions(holdfast, { tables: TABLES }).transact((tx) => insertOrder(tx, id), {
      ...wait,
      ...optionsOf(id),
    });

/** Each call has a free key of its own, so only the sockets limit the calls. */
const CALLS = {
  lock: (_, holdfast, key, wait) => holdfast.lock(key).using(() => {}, wait),
  permit: ({ semaphore }, holdfast, key, wait) =>
    semaphore(holdfast, key, { permits: 2 }).using(() => {}, wait),
  locks: ({ locks }, holdfast, key, wait) =>
    locks(holdfast, [`${key}/a`, `${key}/b`]).using(() => {}, wait),
  slot: ({ slots }, holdfast, key, wait) => slots(holdfast, key, { size: 2 }).using(() => {}, wait),
  claim: ({ claims }, holdfast, key, wait) =>
    claims(holdfast, key).tryAcquire({ owner: 'job', leaseMs: 60_000, ...wait }),
  once: ({ once }, holdfast, key, wait) => once(holdfast, `job/${key}`, () => 1, wait),
  take: ({ rateLimit }, holdfast, key, wait) => rateLimit(holdfast, 'api', LIMIT).take(key, wait),
  tryTake: ({ rateLimit }, holdfast, key, wait) =>
    rateLimit(holdfast, 'api', LIMIT).tryTake(key, wait),
  transaction: placeOrder(() => ({})),
  'keyed transaction': placeOrder((id) => ({ key: `place/${id}` })),
  'group commit': ({ transactions }, holdfast, key, wait) =>
    transactions(holdfast, { tables: TABLES }).transactAllSettled(
      [`${key}/a`, `${key}/b`],
      insertOrder,
      { ...wait, key: (id) => `place/${id}` },
    ),
} satisfies Record<string, Call>;

export type Kind = keyof typeof CALLS;
export const KINDS = Object.keys(CALLS) as readonly Kind[];

/** The inputs of one measurement. */
export interface Cell {
  readonly kinds: readonly Kind[];
  readonly roundTripMs: number;
  readonly sockets: number;
  /** Arrivals, as a multiple of the capacity. */
  readonly load: number;
  /** Each call draws its deadline from this range. */
  readonly deadline: { readonly fromMs: number; readonly toMs: number };
  readonly givenAs: 'timeoutMs' | 'signal';
  readonly seed: string;
}

/**
 * Returns the calls that succeed under a cell's load, as a share of the capacity. A call counts as
 * the part of the capacity that its kind uses, so serving only the cheap kinds gains nothing.
 */
export async function measureGoodput(cell: Cell): Promise<number> {
  const costsMs = new Map<Kind, number>();
  for (const kind of cell.kinds) {
    // A smaller pool can leave sockets idle, and a larger one makes `once` read again.
    const pools = [await measureCost(cell, kind, 1), await measureCost(cell, kind, 2)];
    costsMs.set(kind, Math.min(...pools));
  }
  const meanCostMs = costsMs.values().reduce((sum, each) => sum + each) / costsMs.size;
  const { clock, call } = await startServer(cell);
  const random = new SeededRandom(cell.seed);
  // The queue fills until the first deadline, and the reserve is learned after that.
  const fillMs = (cell.deadline.toMs * cell.load) / (cell.load - 1);
  const fromMs = clock.monotonicMs() + fillMs + Math.max(3_000, 20 * cell.roundTripMs);
  const untilMs = fromMs + Math.max(4_000, 60 * cell.roundTripMs);
  let servedMs = 0;
  const limit = (deadlineMs: number): WaitOptions => {
    if (cell.givenAs === 'timeoutMs') return { timeoutMs: deadlineMs };
    // `AbortSignal.timeout()` in virtual time.
    const timeout = new AbortController();
    clock.startTimer(deadlineMs, () => timeout.abort(new DOMException('', 'TimeoutError')));
    return { signal: timeout.signal };
  };
  const arrive = async () => {
    while (clock.monotonicMs() < untilMs) {
      const kind = random.pick(cell.kinds);
      const count = () => {
        if (clock.monotonicMs() >= fromMs) servedMs += costsMs.get(kind) ?? 0;
      };
      const deadlineMs = Math.round(random.between(cell.deadline.fromMs, cell.deadline.toMs));
      call(kind, limit(deadlineMs)).then(count, () => {});
      await sleep(clock, (-Math.log(1 - random.fraction()) * meanCostMs) / cell.load);
    }
    return servedMs / (untilMs - fromMs);
  };
  return clock.run(arrive());
}

/** Time between two successes of a pool of workers without deadlines, which fills all sockets. */
async function measureCost(cell: Cell, kind: Kind, workersPerSocket: number): Promise<number> {
  const { clock, call } = await startServer(cell);
  const fromMs = clock.monotonicMs() + 12 * cell.roundTripMs;
  const untilMs = fromMs + 48 * cell.roundTripMs;
  let served = 0;
  const work = async (_: unknown, worker: number) => {
    // Workers that start together would finish in waves.
    await sleep(clock, (3 * cell.roundTripMs * worker) / cell.sockets);
    while (clock.monotonicMs() < untilMs) {
      await call(kind, {});
      if (clock.monotonicMs() >= fromMs && clock.monotonicMs() < untilMs) served += 1;
    }
  };
  await clock.run(Promise.all(Array.from({ length: workersPerSocket * cell.sockets }, work)));
  return (untilMs - fromMs) / served;
}

async function startServer({ roundTripMs, sockets }: Cell) {
  const library = loadRelease('current');
  const latency = { fromMs: 0.4 * roundTripMs, toMs: 0.6 * roundTripMs };
  const table = new VirtualTable({ latency, tables: TABLES });
  const { clock, network, random } = table.connect();
  const engine = withSockets(network, sockets);
  const holdfast = new library.Holdfast({ engine, clock, random, mode: 'service' });
  await table.clock.run(holdfast.lock('warm').using(() => {}));
  let keys = 0;
  const call = (kind: Kind, wait: WaitOptions) => {
    keys += 1;
    return CALLS[kind](library, holdfast, `key-${keys}`, wait);
  };
  return { clock: table.clock, call };
}
