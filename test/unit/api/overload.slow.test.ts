/** Small forms of the overloads of `npm run bench -- under-load`. */
import { expect, test } from 'vitest';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';

const tables = { stock: ['sku'] } as const;
const latency = { fromMs: 2, toMs: 3 };

/** Starts calls at an even rate, and returns their results. */
async function offer<Result>(
  { clock }: Pick<Stage, 'clock'>,
  { count, perSecond }: { count: number; perSecond: number },
  call: (number: number) => Promise<Result>,
): Promise<(Result | 'failed')[]> {
  const calls = [];
  for (let number = 0; number < count; number += 1) {
    calls.push(call(number).catch(() => 'failed' as const));
    await clock.advance(1_000 / perSecond);
  }
  return clock.run(Promise.all(calls));
}

guarantee('a fast key denies a flood at once', { without: 'rate-refusal-retried' }, async (lib) => {
  const table = new lib.VirtualTable({ latency });
  const limit = lib.rateLimit(table.process('api').holdfast, 'api', {
    limit: 600,
    perMs: 1_000,
    burst: 20,
  });
  let longestMs = 0;
  const results = await offer(table, { count: 400, perSecond: 2_000 }, async () => {
    const startMs = table.clock.monotonicMs();
    const { allowed, retryAfterMs } = await limit.tryTake();
    longestMs = Math.max(longestMs, table.clock.monotonicMs() - startMs);
    return allowed || (retryAfterMs > 0 ? false : 'failed');
  });
  expect(results).not.toContain('failed');
  expect(results.filter(Boolean).length).toBeGreaterThan(50);
  return longestMs < 100;
});

guarantee(
  'a throttled table records finished work first',
  { without: 'record-behind-newcomers' },
  async (lib) => {
    const table = new lib.VirtualTable({ latency });
    table.capacity.capTable({ writeUnitsPerSecond: 10 });
    let runs = 0;
    const pay = table.function(
      'pay',
      ({ holdfast }) => holdfast.handler((id) => lib.once(holdfast, `${id}`, () => (runs += 1))),
      { timeoutMs: 5_000 },
    );
    const results = await offer(table, { count: 150, perSecond: 12 }, (id) => pay.invoke(id));
    return runs - results.filter((each) => each !== 'failed').length <= 2;
  },
);

guarantee(
  "a cold start of ids doesn't pay for earlier ones",
  { without: 'cold-starts-all-list' },
  async (lib) => {
    const stage = new Stage(lib);
    const start = async (number: number) => {
      const process = stage.process(`worker-${number}`);
      await lib.ids(process.holdfast, 'parcels').ready();
      process.die();
    };
    await offer(stage, { count: 60, perSecond: 100 }, start);
    await stage.advance(600_000);
    stage.capacity.reset();
    await stage.run(start(60));
    return stage.capacity.bill().readUnits === 1;
  },
);

guarantee(
  'a crowd on a throttled item slows down',
  { without: 'crowd-retries-faster' },
  async (lib) => {
    let commits = 0;
    const onRequest = ({ operation }: { operation: string }) =>
      (commits += Number(operation === 'transact-write'));
    const table = new lib.VirtualTable({ tables, latency, reservationMs: 12, onRequest });
    table.capacity.capTable({ table: 'stock', writeUnitsPerSecond: 100 });
    const results = await offer(table, { count: 40, perSecond: 200 }, (number) =>
      lib.transactions(table.process(`${number}`).holdfast, { tables }).transact(async (tx) => {
        const item = await tx.get<{ sold: number }>('stock', { sku: 'tea' });
        tx.put('stock', { sku: 'tea', sold: (item?.sold ?? 0) + 1 });
      }),
    );
    expect(results).not.toContain('failed');
    return commits < 8 * results.length;
  },
);

/** Starts a process whose commits meet rivals and throttling until `untilMs`. */
function startInCrowd(lib: Library, stage: Stage, { label = 'shop', untilMs = Infinity } = {}) {
  const failed = (reason: 'conflict' | 'throttled') =>
    ({ kind: 'failed', failure: { reason, retryable: true, message: reason } }) as const;
  const { holdfast } = stage.process(label, {
    atTable: async ({ operation }, next) =>
      operation === 'transactWrite' && stage.clock.monotonicMs() < untilMs
        ? { kind: 'cancelled', reasons: [failed('conflict'), failed('throttled')] }
        : next(),
  });
  const shop = lib.transactions(holdfast, { tables });
  const sell = (options = {}) => shop.transact((tx) => tx.put('stock', { sku: label }), options);
  return { holdfast, sell };
}

guarantee(
  'a call in an endless crowd gives up within a minute',
  { without: 'crowd-never-given-up' },
  async (lib) => {
    const stage = new Stage(lib, tables);
    const call = startInCrowd(lib, stage).sell();
    await expect(stage.run(call)).rejects.toMatchObject({ code: 'transaction-conflict' });
    return stage.clock.monotonicMs() < 60_000;
  },
);

for (const limit of ['timeoutMs', 'invocation']) {
  guarantee(
    `a call tries again after a crowd, before the end of its ${limit}`,
    { without: 'pause-outlasts-the-deadline' },
    async (lib) => {
      const stage = new Stage(lib, tables);
      const results = await offer(stage, { count: 10, perSecond: 1_000 }, (number) => {
        const { holdfast, sell } = startInCrowd(lib, stage, { label: `${number}`, untilMs: 2_000 });
        if (limit === 'timeoutMs') return sell({ timeoutMs: 3_000 });
        return holdfast.handler(sell)({}, { getRemainingTimeInMillis: () => 3_000 });
      });
      return !results.includes('failed');
    },
  );
}

test('a flooded function with a small burst keeps allowing calls', async () => {
  const lib = await loadLibrary();
  const table = new lib.VirtualTable({ latency });
  const api = table.function('api', ({ holdfast }) => {
    const limit = lib.rateLimit(holdfast, 'api', { limit: 200, perMs: 1_000, burst: 1 });
    return holdfast.handler(async () => (await limit.tryTake()).allowed);
  });
  const results = await offer(table, { count: 1_600, perSecond: 800 }, () => api.invoke({}));
  expect(results.slice(800).filter((each) => each === true).length).toBeGreaterThan(80);
});

test('a publication outlasts 20 seconds of throttling', async () => {
  const lib = await loadLibrary();
  const stage = new Stage(lib);
  const { holdfast, network } = stage.process('admin');
  network.onEvery(
    { kind: 'reject', reason: 'throttled' },
    ({ operation }) => operation === 'write' && stage.clock.monotonicMs() < 20_000,
  );
  expect(await stage.run(lib.config(holdfast, 'limits').publish(1))).toMatchObject({ version: 1 });
});
