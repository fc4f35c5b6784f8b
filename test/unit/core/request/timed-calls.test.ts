import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { HoldfastError, WaitOptions } from '../../../../lib/index.ts';
import { SeededRandom } from '../../../../lib/testing/index.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';

const TABLES = { orders: ['id'] } as const;
const SOCKETS = 4;

/** A server whose sockets serve 20 requests a second, unless the round trip is another. */
function start(library: Library, { roundTripMs = 200 } = {}) {
  const stage = new Stage(library, TABLES);
  stage.travelMs = roundTripMs / 2;
  const process = stage.process('server', { sockets: SOCKETS });
  const { holdfast } = process;
  const { clock } = stage;
  const shop = library.transactions(holdfast, { tables: TABLES });
  const random = new SeededRandom('arrivals');
  let keys = 0;
  /** Takes three requests. */
  const order = (wait: WaitOptions, { workMs = 0, id = `${keys++}` } = {}) => {
    const insert = async (tx: Transaction) => {
      if ((await tx.get('orders', { id })) === undefined) tx.put('orders', { id });
      if (workMs > 0) await sleep(clock, workMs);
    };
    return shop.transact(insert, { ...wait, key: `order/${id}` });
  };
  /** Takes two requests. */
  const lock = (wait: WaitOptions, name = `${keys++}`) => holdfast.lock(name).using(() => {}, wait);
  const abortAfter = (delayMs: number, reason: unknown): WaitOptions => {
    const controller = new AbortController();
    clock.startTimer(delayMs, () => controller.abort(reason));
    return { signal: controller.signal };
  };
  /** Like `AbortSignal.timeout()`. */
  const timeoutSignal = (delayMs: number) =>
    abortAfter(delayMs, new DOMException('', 'TimeoutError'));
  /** Starts calls at random moments. Returns the share of the second half's calls that succeed. */
  const arrive = async (perSecond: number, forMs: number, call: () => Promise<unknown>) => {
    const outcomes: Promise<boolean>[] = [];
    for (const endMs = clock.monotonicMs() + forMs; clock.monotonicMs() < endMs;) {
      outcomes.push(succeeds(call()));
      await sleep(clock, (-1_000 / perSecond) * Math.log(1 - random.fraction()));
    }
    // The last calls have no rivals behind them.
    const counted = outcomes.slice(0.5 * outcomes.length, 0.9 * outcomes.length);
    return (await Promise.all(counted)).filter(Boolean).length / counted.length;
  };
  /** Runs workers whose orders each take 3 s, mostly in the queue. Returns when orders failed. */
  const runPool = async (forMs: number, timeoutMs: number) => {
    const startMs = clock.monotonicMs();
    const failedAtMs: number[] = [];
    const work = async () => {
      while (clock.monotonicMs() < startMs + forMs) {
        if (!(await succeeds(order({ timeoutMs })))) failedAtMs.push(clock.monotonicMs() - startMs);
      }
    };
    await Promise.all(Array.from({ length: 5 * SOCKETS }, work));
    return failedAtMs;
  };
  return { stage, process, shop, order, lock, abortAfter, timeoutSignal, arrive, runPool };
}

function succeeds(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  );
}

/** Orders a second at five times the capacity, and the share of them that uses 80% of it. */
const FLOOD = { perSecond: 33, share: 0.16 };

guarantee(
  'at five times the capacity, transactions with a timeoutMs keep committing',
  { without: ['late-call-keeps-its-turn', 'unsent-transaction-closes-its-key'] },
  async (library) => {
    const { stage, order, arrive } = start(library);
    const flood = arrive(FLOOD.perSecond, 20_000, () => order({ timeoutMs: 2_000 }));
    return (await stage.run(flood)) > FLOOD.share;
  },
);

guarantee(
  'at five times the capacity, transactions with the signal of a timeout keep committing',
  { without: 'timeout-of-a-signal-is-no-miss' },
  async (library) => {
    const { stage, order, arrive, timeoutSignal } = start(library);
    const flood = arrive(FLOOD.perSecond, 20_000, () => order(timeoutSignal(2_000)));
    return (await stage.run(flood)) > FLOOD.share;
  },
);

guarantee(
  'calls with several requests keep succeeding if their time ends before the queue is long',
  { without: 'begun-work-waits-despite-misses' },
  async (library) => {
    const { stage, process, arrive } = start(library, { roundTripMs: 100 });
    let keys = 0;
    const call = () =>
      library
        .slots(process.holdfast, `${keys++}`, { size: 2 })
        .using(() => {}, { timeoutMs: 1_000 });
    const flood = arrive(2 * FLOOD.perSecond, 10_000, call);
    return (await stage.run(flood)) > FLOOD.share;
  },
);

guarantee(
  'transactions with a slow callback keep committing in an overload',
  { without: 'slow-callback-counts-as-hung' },
  async (library) => {
    const { stage, order, arrive } = start(library);
    const flood = arrive(13, 60_000, () => order({ timeoutMs: 8_000 }, { workMs: 4_000 }));
    return (await stage.run(flood)) > 0.35;
  },
);

guarantee(
  'calls with less time than the reserve keep succeeding in an overload',
  { without: 'oldest-late-call-goes-first' },
  async (library) => {
    const { stage, order, arrive } = start(library);
    await stage.run(
      Promise.race([
        arrive(13, 40_000, () => order({ timeoutMs: 6_000 }, { workMs: 2_000 })),
        sleep(stage.clock, 40_000),
      ]),
    );
    const flood = arrive(FLOOD.perSecond, 12_000, () => order({ timeoutMs: 1_000 }));
    return (await stage.run(flood)) > FLOOD.share;
  },
);

guarantee(
  'transactions get their share beside too many locks',
  { without: 'shared-request-has-no-deadline' },
  async (library) => {
    const { stage, order, lock, arrive } = start(library);
    void arrive(12, 40_000, () => lock({ timeoutMs: 3_000 }));
    return (await stage.run(arrive(4, 40_000, () => order({ timeoutMs: 3_000 })))) > 0.33;
  },
);

guarantee(
  'a caller without a deadline is served in an overload',
  { without: { 'late-call-never-returns': 'withOtherSignal' } },
  async (library) => {
    const { stage, order, lock, arrive, timeoutSignal } = start(library);
    void arrive(FLOOD.perSecond, 30_000, () => order(timeoutSignal(2_000)));
    await stage.advance(10_000);
    const served = { withOtherSignal: 0, behindImpatientCaller: 0, alone: 0 };
    const { signal } = new AbortController();
    for (let number = 0; number < 5; number += 1) {
      void order({ signal }).then(() => (served.withOtherSignal += 1));
      void succeeds(lock({ timeoutMs: 2_000 }, `shared/${number}`));
      void lock({}, `shared/${number}`).then(() => (served.behindImpatientCaller += 1));
      void order({}).then(() => (served.alone += 1));
      await stage.advance(1_000);
    }
    await stage.advance(5_000);
    return {
      withOtherSignal: served.withOtherSignal === 5,
      behindImpatientCaller: served.behindImpatientCaller === 5,
      alone: served.alone === 5,
    };
  },
);

test('a burst that fits its timeoutMs succeeds beside calls that do not', async () => {
  const { stage, order, lock, arrive } = start(await loadLibrary());
  // They need 9 s.
  const burst = Promise.all(Array.from({ length: 60 }, () => order({ timeoutMs: 10_000 })));
  const impatient = arrive(4, 8_000, () => lock({ timeoutMs: 1_000 }));
  expect(await stage.run(burst)).toHaveLength(60);
  expect(await stage.run(impatient)).toBe(0);
});

guarantee(
  'after an overload, a short queue keeps the order of arrival again',
  { without: 'overload-is-never-forgotten' },
  async (library) => {
    const { stage, process, order, lock, arrive } = start(library);
    await stage.run(arrive(FLOOD.perSecond, 6_000, () => order({ timeoutMs: 2_000 })));
    await stage.advance(5_000);
    await stage.run(Promise.all(Array.from({ length: 12 }, () => lock({}))));
    return process.sent.slice(-12).every((request) => request === 'released');
  },
);

test('a pool of workers stops failing after a stall', async () => {
  const { stage, process, runPool } = start(await loadLibrary());
  const pool = runPool(50_000, 3_600);
  await stage.advance(10_000);
  process.clock.pause();
  await stage.advance(3_000);
  process.clock.resume();
  const failedAtMs = await stage.run(pool);
  expect(failedAtMs[0]).toBeGreaterThan(10_000);
  expect(failedAtMs.at(-1)).toBeLessThan(30_000);
});

guarantee(
  'a pool of workers that follows an overload without a break stops failing',
  { without: 'reserve-never-falls' },
  async (library) => {
    const { stage, order, arrive, runPool } = start(library);
    void arrive(13, 20_000, () => order({ timeoutMs: 4_000 }, { workMs: 1_000 }));
    await stage.advance(20_000);
    return (await stage.run(runPool(60_000, 3_600))).every((atMs) => atMs < 40_000);
  },
);

guarantee(
  'callbacks that hang fail no call of a pool',
  { without: ['hung-callback-is-a-miss', 'end-of-a-hung-call-counts-as-a-pause'] },
  async (library) => {
    const { stage, order, arrive, runPool } = start(library);
    void arrive(1, 40_000, () => order({ timeoutMs: 6_000 }, { workMs: 600_000 }));
    return (await stage.run(runPool(40_000, 6_000))).length === 0;
  },
);

guarantee(
  'canceled calls fail no call of a pool',
  { without: 'every-abort-is-a-miss' },
  async (library) => {
    const { stage, order, arrive, abortAfter, runPool } = start(library);
    void arrive(1, 40_000, () => order(abortAfter(4_000, 'canceled'), { workMs: 2_000 }));
    return (await stage.run(runPool(40_000, 4_400))).length === 0;
  },
);

guarantee(
  'a transaction with a key that ends without a socket sends nothing, and claims nothing',
  {
    without: {
      'unsent-transaction-closes-its-key': 'sendsNothing',
      'unsent-retry-is-called-uncommitted': 'claimsNothing',
    },
  },
  async (library) => {
    const { stage, process, order, lock, abortAfter } = start(library);
    await stage.run(order({}, { id: 'placed' }));
    const sentBefore = process.sent.length;
    const batch = Promise.all(Array.from({ length: 60 }, () => lock({})));
    const retries = [{ timeoutMs: 1_000 }, abortAfter(1_000, 'canceled')].map((wait) =>
      order(wait, { id: 'placed' }).then(String, (error: HoldfastError) => error.code),
    );
    const [codes] = await stage.run(Promise.all([Promise.all(retries), batch]));
    return {
      sendsNothing: process.sent.length - sentBefore === 2 * 60,
      claimsNothing: codes.every((code) => code === 'outcome-unknown'),
    };
  },
);

test('a transaction without a socket says what to do, with or without a key', async () => {
  const { stage, shop, order, lock } = start(await loadLibrary());
  for (let number = 0; number < 60; number += 1) void lock({});
  const wait = { timeoutMs: 1_000 };
  const calls = [
    order(wait, { id: '7' }),
    shop.transact((tx) => tx.put('orders', { id: '8' }), wait),
  ];
  const timeout = {
    code: 'transaction-timeout',
    message: expect.stringContaining('all connections'),
  };
  const advice = expect.stringContaining('retry later with the same key');
  expect(await stage.run(Promise.allSettled(calls))).toMatchObject([
    { reason: { code: 'outcome-unknown', key: 'order/7', message: advice, cause: timeout } },
    { reason: timeout },
  ]);
});
