/** "Pay for an order" in virtual time. `crashes/pay-for-an-order.slow.test.ts` has its crash tests. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { runtimeOf } from '../../lib/core/runtime/runtime.ts';
import type { ObservedRequest } from '../../lib/core/table/request-observer.ts';
import { sleep } from '../../lib/core/util/clock.ts';
import { dropMessages } from '../../lib/integrations/failed-messages/operator.ts';
import { onceControl } from '../../lib/once/index.ts';
import { outbox } from '../../lib/outbox/index.ts';
import { parseMessage } from '../../lib/outbox/rows.ts';
import { SeededRandom, type VirtualHandler, VirtualTable } from '../../lib/testing/index.ts';
import { transactions } from '../../lib/transaction/index.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { type Edit, findRecipe } from './load.ts';
import {
  cancel,
  findImbalances,
  type Order,
  Provider,
  pay,
  reserve,
  STOCK,
  type Step,
  show,
  TABLES,
} from './orders.ts';

const MINUTE_MS = 60_000;

type Handler = VirtualHandler<unknown, { statusCode: number; body: string }>;

interface Options {
  readonly edit?: Edit | undefined;
  readonly seed?: number;
  readonly deliverTwice?: boolean;
  readonly latency?: { readonly fromMs: number; readonly toMs: number };
  /** Called at each request to the table, and each time that a provider has acted. */
  readonly onStep?: ((request?: ObservedRequest) => void) | undefined;
}

/** Deploys the printed functions. Every message arrives twice, and a provider takes a second. */
async function openShop({ edit, seed = 1, deliverTwice = true, latency, onStep }: Options = {}) {
  captureWarnings();
  const log = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  const table = new VirtualTable({
    tables: TABLES,
    seed,
    onRequest: onStep,
    ...(latency && { latency }),
  });
  const provider = new Provider();
  let orderCount = 0;
  const crypto = { randomUUID: () => `order-${++orderCount}` };
  const deploy = (name: string) => {
    const recipe = findRecipe<Handler>([name, 'decide', 'move'], edit);
    return table.function(
      name,
      (environment) => {
        const callProvider = async (step: Step, key: string) => {
          await environment.sleep(500);
          const charge = provider.call(step, key);
          onStep?.();
          await environment.sleep(500);
          return charge;
        };
        return recipe({ holdfast: environment.holdfast, callProvider }, { 'node:crypto': crypto });
      },
      { timeoutMs: 10_000 },
    );
  };
  const [api, worker] = [deploy('api'), deploy('worker')];
  table.addOutbox('steps', { handler: worker, deliverTwice });
  const { holdfast } = table.process('owner');
  const shop = transactions(holdfast, { tables: TABLES });
  await table.clock.run(
    shop.transact((tx) => tx.put('stock', { sku: 'tea', left: STOCK, cents: 100 })),
  );

  /** Lets every timer and retry happen, and returns what is left. */
  async function close() {
    await table.clock.advance(30 * MINUTE_MS);
    const ids = Array.from({ length: orderCount }, (_, index) => `order-${index + 1}`);
    const reading = shop.transact(async (tx) => ({
      left: Number((await tx.get('stock', { sku: 'tea' }))?.left),
      all: await Promise.all(ids.map((id) => tx.get<Order>('orders', { id }))),
    }));
    const { left, all } = (await table.clock.run(reading)).value;
    const orders = all.filter((order) => order !== undefined);
    const states = orders.map(({ state }) => state);
    return { states, steps: provider.steps, imbalances: findImbalances(orders, left, provider) };
  }
  const call = (event: object) => table.clock.run(api.invoke(event));
  return { table, holdfast, shop, provider, api, worker, call, close };
}

describe('an order', () => {
  test('is charged once from two tabs, and gets one receipt', async () => {
    const play = async (edit?: Edit) => {
      const { table, api, call, close } = await openShop({ edit });
      const { body: id } = await call(reserve());
      const tabs = await table.clock.run(Promise.all([api.invoke(pay(id)), api.invoke(pay(id))]));
      return { statuses: tabs.map(({ statusCode }) => statusCode).sort(), ...(await close()) };
    };
    expect(await play()).toEqual({
      statuses: [202, 409],
      states: ['paid'],
      steps: ['charge', 'email'],
      imbalances: [],
    });
    const unchecked = await play({ find: "order.state === 'reserved' && card", replace: 'card' });
    expect(unchecked.statuses).toEqual([202, 202]);
  });

  test.each([
    ['before', 0],
    ['during', 1_000],
    ['after', MINUTE_MS],
  ])('that is canceled %s the charge is refunded once', async (when, delayMs) => {
    const { table, call, close } = await openShop();
    const { body: id } = await call(reserve());
    await call(pay(id));
    await table.clock.advance(delayMs);
    expect((await call(cancel(id))).statusCode).toBe(202);
    expect((await call(cancel(id))).statusCode).toBe(409);
    const steps = when === 'after' ? ['charge', 'email', 'refund'] : ['charge', 'refund'];
    expect(await close()).toEqual({ states: ['canceled'], steps, imbalances: [] });
  });

  test('expires after 15 minutes, and can no longer be paid', async () => {
    const { table, call, close } = await openShop();
    const [early, late] = [await call(reserve()), await call(reserve())];
    await table.clock.advance(15 * MINUTE_MS - 1_000);
    expect((await call(pay(early.body))).statusCode).toBe(202);
    await table.clock.advance(1.5 * MINUTE_MS);
    expect(await call(pay(late.body))).toMatchObject({ statusCode: 409, body: 'expired' });
    expect(await close()).toMatchObject({ states: ['paid', 'expired'], imbalances: [] });
  });

  test('with a declined card gives its item back', async () => {
    const { call, close } = await openShop();
    await call(pay((await call(reserve())).body, 'bad'));
    expect(await close()).toEqual({ states: ['declined'], steps: [], imbalances: [] });
  });

  test('is hidden from other customers', async () => {
    const { call } = await openShop();
    const { body: id } = await call(reserve());
    for (const request of [cancel(id, 'eve'), show(id, 'eve'), show('none'), show('')]) {
      expect(await call(request)).toMatchObject({ statusCode: 404, body: 'no such order' });
    }
  });

  test.each([
    ['good', 'paid'],
    ['bad', 'declined'],
  ])('tells its client how a payment with a %s card has ended', async (card, state) => {
    const { table, call } = await openShop();
    const { body: id } = await call(reserve());
    await call(pay(id, card));
    expect(await call(show(id))).toEqual({ statusCode: 200, body: '{"state":"paying"}' });
    await table.clock.advance(MINUTE_MS);
    expect(JSON.parse((await call(show(id))).body)).toEqual({ state });
  });

  test.each([
    ['during', 1_000],
    ['after', MINUTE_MS],
  ])('that is canceled %s the charge records a refused refund', async (_, delayMs) => {
    const { table, shop, provider, call } = await openShop();
    provider.refusesRefunds = true;
    const { body: id } = await call(reserve());
    await call(pay(id));
    await table.clock.advance(delayMs);
    await call(cancel(id));
    await table.clock.advance(MINUTE_MS);
    expect(JSON.parse((await call(show(id))).body)).toEqual({
      state: 'canceled',
      refund: 'refused',
    });
    const [order] = await table.clock.run(shop.read<Order>([['orders', { id }]]));
    expect(order?.charge).toMatch(/^charge of /);
  });

  test('gets each email that was committed, and no duplicate', async () => {
    const countEmails = async (edit?: Edit) => {
      const { table, holdfast, shop, close } = await openShop({ edit });
      const steps = outbox<Step>(holdfast, 'steps');
      for (const _ of ['receipt', 'shipped']) {
        await table.clock.run(shop.transact((tx) => steps.send(tx, { step: 'email', id: '7' })));
      }
      return (await close()).steps.length;
    };
    expect(await countEmails()).toBe(2);
    const find = ", messageAttributes['holdfast-id']?.stringValue]";
    expect(await countEmails({ find, replace: ']' })).toBe(1);
  });

  test('is named in the key of its unfinished charge', async () => {
    const { table, holdfast, provider, call } = await openShop();
    const keys = new Set<string>();
    provider.call = (_, key) => {
      keys.add(key);
      throw new Error('the provider has timed out');
    };
    const { body: id } = await call(reserve());
    await call(pay(id));
    await table.clock.advance(MINUTE_MS);
    const [key = ''] = keys;
    expect([...keys]).toEqual([expect.stringMatching(/^steps\/\["charge","order-1","[\w-]+"\]$/)]);
    expect(await table.clock.run(onceControl(holdfast, key).status())).toMatchObject({
      state: 'failed',
    });
  });

  test('whose charge was dropped is settled by canceling the order and the key', async () => {
    const { table, holdfast, provider, call, close } = await openShop();
    let key = '';
    provider.call = (_, used) => {
      key = used;
      throw new Error('the provider has timed out');
    };
    const { body: id } = await call(reserve());
    await call(pay(id));
    await table.clock.advance(3 * MINUTE_MS);
    const runtime = runtimeOf(holdfast);
    const rows = table.engine.tables.itemsOf(runtime.client.table);
    const retries = rows.flatMap((row) => parseMessage(row) ?? []).filter(({ history }) => history);
    expect(await table.clock.run(dropMessages(runtime, retries))).toHaveLength(1);
    expect((await close()).states).toEqual(['paying']);

    expect((await call(cancel(id))).statusCode).toBe(202);
    const undo = vi.fn(async () => {});
    const control = onceControl(holdfast, key);
    const options = { result: null, isCompleted: async () => false, undo, undoAfterMs: MINUTE_MS };
    expect(await table.clock.run(control.cancel(options))).toBe('cancelled');
    expect(undo).toHaveBeenCalledOnce();
    expect(await table.clock.run(control.status())).toMatchObject({
      state: 'succeeded',
      cancellation: 'undone',
    });
    expect(await close()).toEqual({ states: ['canceled'], steps: [], imbalances: [] });
  });

  test('takes at most 16 round trips, 29 write units, and 11 read units', async () => {
    const requests: (ObservedRequest & { atMs: number })[] = [];
    let nowMs = () => 0;
    const { table, call } = await openShop({
      deliverTwice: false,
      latency: { fromMs: 2, toMs: 2 },
      onStep: (request) => request && requests.push({ ...request, atMs: nowMs() }),
    });
    nowMs = () => table.clock.monotonicMs();
    requests.length = 0;
    await call(pay((await call(reserve())).body));
    await table.clock.advance(17 * MINUTE_MS);
    const unitsOf = (operations: RegExp) =>
      requests
        .filter(({ operation }) => operations.test(operation))
        .reduce((sum, { capacityUnits = 0 }) => sum + capacityUnits, 0);
    // The relay's sweeps are queries, which run without any order too. No caller waits for its deletions.
    const awaited = requests.filter(({ operation }) => !['query', 'delete'].includes(operation));
    // A relay reads its route once, when it starts. That isn't part of an order.
    const routeReads = 1;
    // Requests that end at the same time have shared a round trip.
    expect(new Set(awaited.map(({ atMs }) => atMs)).size - routeReads).toBeLessThanOrEqual(16);
    expect(unitsOf(/write|update|put|delete/)).toBeLessThanOrEqual(29);
    expect(unitsOf(/get/) - routeReads).toBeLessThanOrEqual(11);
    expect(requests.filter(({ operation }) => operation === 'delete')).toHaveLength(3);
  });
});

describe('ten customers, while both functions are killed at random', () => {
  const SEEDS = [1, 2, 3];

  async function storm(seed: number, edit?: Edit) {
    const random = new SeededRandom(seed);
    let kill: (() => void) | undefined;
    let kills = 0;
    const { table, api, worker, close } = await openShop({ edit, seed, onStep: () => kill?.() });
    kill = () => {
      if (!random.chance(0.05)) return;
      kills += 1;
      random.pick([api, worker]).kill();
    };
    const pause = (msMax: number) => sleep(table.clock, random.between(0, msMax));
    // No customer retries, so a message is all that finishes the work of a killed request.
    const send = (msMax: number, event: object) =>
      pause(msMax)
        .then(() => api.invoke(event))
        .catch(() => undefined);
    const visit = async (number: number) => {
      const response = await send(5_000, reserve());
      if (response?.statusCode !== 201 || number % 5 === 0) return;
      // Some pay while their reservation expires.
      if (number % 4 === 0) await sleep(table.clock, 15 * MINUTE_MS + random.between(0, MINUTE_MS));
      const card = number === 3 ? 'bad' : 'good';
      const tabs = [pay(response.body, card), pay(response.body, card)].map((each) =>
        send(100, each),
      );
      await Promise.all([...tabs, number % 3 === 1 && send(3_000, cancel(response.body))]);
    };
    await table.clock.run(Promise.all(Array.from({ length: 10 }, (_, number) => visit(number))));
    await table.clock.advance(2 * MINUTE_MS);
    kill = undefined;
    return { kills, ...(await close()) };
  }

  test.each(SEEDS)('keep money and stock exact, with seed %i', async (seed) => {
    const { imbalances, kills, steps } = await storm(seed);
    expect(imbalances).toEqual([]);
    expect(kills).toBeGreaterThan(0);
    expect(steps).toContain('charge');
  });

  test.each([
    [
      'without the key for the provider',
      { find: 'callProvider(message, key,', replace: 'callProvider(message, randomUUID(),' },
      /[2-9] (charges|emails|refunds)/,
    ],
    [
      'without the refund of a charge that comes after the cancellation',
      {
        find: 'else if (charge)',
        replace: 'else if (false)',
      },
      /canceled, with 1 charges, 0 refunds/,
    ],
  ])("don't %s", async (_, edit, harm) => {
    for (let seed = 1; seed <= 20; seed += 1) {
      if (harm.test((await storm(seed, edit)).imbalances.join())) return;
    }
    expect.fail('no seed shows the harm');
  });
});
