import { AsyncResource } from 'node:async_hooks';
import { describe, expect, test } from 'vitest';
import { type ScriptedFault, VirtualTable } from '../../../../lib/testing/index.ts';
import {
  type Transaction,
  type Transactions,
  transactions,
} from '../../../../lib/transaction/index.ts';
import { FAULTS as BY_NAME } from '../../../behavior/faults.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { endingOf } from '../../../support/features/transactions.ts';
import { Stage } from '../../../support/stage/stage.ts';

const tables = { stock: ['id'] };
const THROTTLED = BY_NAME.throttled;
const FAULTS = Object.values(BY_NAME);
const BUSY = { kind: 'reject', reason: 'conflict' } as const;

function setUp(library: Library) {
  const table = new VirtualTable({ tables, latency: { fromMs: 2, toMs: 2 } });
  const { clock, network, random } = table.connect();
  // Pauses have the same length, however many numbers were drawn before.
  const steady = { id: () => random.id(), fraction: () => 0.5 };
  const holdfast = new library.Holdfast({ engine: network, clock, random: steady });
  return { table, clock, network, shop: library.transactions(holdfast, { tables }) };
}

async function sell(tx: Transaction) {
  const { sold = 0 } = (await tx.get<{ sold?: number }>('stock', { id: 'tea' })) ?? {};
  tx.update('stock', { id: 'tea' }, { set: { sold: sold + 1 } });
  return sold + 1;
}

describe.each<[string, (shop: Transactions) => Promise<unknown>]>([
  ['transact', (shop) => shop.transact(sell, { maxAttempts: 1 }).then(({ value }) => value)],
  ['a key', (shop) => shop.transact(sell, { key: 'a', maxAttempts: 1 }).then(({ value }) => value)],
  [
    'group commit',
    async (shop) => {
      const results = await shop.transactAllSettled([1, 2], sell, { key: String, maxAttempts: 1 });
      return results.map((each) => each.status === 'fulfilled' && each.value.value);
    },
  ],
])('%s', (_, call) => {
  /** Gives the fault to the request with this number. */
  async function run(fault: ScriptedFault, number: number) {
    const { table, network, shop } = setUp(await loadLibrary());
    let requests = 0;
    const line = network.onNext(fault, () => requests++ === number);
    const ending = await table.clock.run(endingOf(call(shop)));
    const sold = table.engine.tables.itemsOf('stock').map((item) => item.sold);
    return { isHit: line.hit, result: { ending, sold }, ms: table.clock.monotonicMs() };
  }

  test.each(FAULTS)('has the same result with %j at any request', async (fault) => {
    const healthy = await run(fault, -1);
    let number = 0;
    for (; ; number += 1) {
      const { isHit, result, ms } = await run(fault, number);
      if (!isHit) break;
      expect(result, `request ${number}`).toEqual(healthy.result);
      expect(ms).toBeLessThan(healthy.ms + 1_500);
    }
    expect(number).toBeGreaterThan(1);
  });
});

/** Returns the time of a transaction that meets one throttled commit, ten minutes after the past. */
async function msAfter(library: Library, past: 'none' | 'crowd', freeze?: 'pause' | 'suspend') {
  const { table, clock, network, shop } = setUp(library);
  if (past === 'crowd') {
    for (let copy = 0; copy < 3; copy += 1) network.onNextTransaction(BUSY);
    for (let copy = 0; copy < 30; copy += 1) network.onNextTransaction(THROTTLED);
  }
  await table.clock.run(shop.transact(sell));
  if (freeze !== undefined) clock[freeze]();
  await table.clock.advance(600_000);
  if (freeze !== undefined) clock.resume();
  network.onNextTransaction(THROTTLED);
  const startMs = table.clock.monotonicMs();
  await table.clock.run(shop.transact(sell));
  return table.clock.monotonicMs() - startMs;
}

test.each([undefined, 'pause'] as const)('a crowd leaves no trace (freeze: %s)', async (freeze) => {
  const library = await loadLibrary();
  expect(await msAfter(library, 'crowd', freeze)).toBe(await msAfter(library, 'none', freeze));
});

guarantee(
  'a crowd leaves no trace after a freeze that stops the monotonic clock',
  { without: 'crowd-outlasts-a-freeze' },
  async (library) =>
    (await msAfter(library, 'crowd', 'suspend')) === (await msAfter(library, 'none', 'suspend')),
);

const BANK_TABLES = { accounts: ['id'] } as const;
const debit = (tx: Transaction) =>
  tx.update('accounts', { id: 'a' }, { add: { credit: -3 }, mustExist: false });

/** Returns the message of a transaction whose item changes while its function awaits a helper. */
async function conflictWith(prepareHelper: (shop: Transactions) => () => Promise<unknown>) {
  const stage = new Stage(undefined, BANK_TABLES);
  const shop = transactions(stage.process('a').holdfast, { tables: BANK_TABLES });
  const helper = prepareHelper(shop);
  const body = async (tx: Transaction) => {
    await tx.get('accounts', { id: 'a' });
    await helper();
  };
  return stage.run(shop.transact(body, { maxAttempts: 1 })).catch((error) => error.message);
}

test.each<[string, Parameters<typeof conflictWith>[0]]>([
  ['transact', (shop) => () => shop.transact(debit, { key: 'fee/1', independent: true })],
  [
    'transactAllSettled',
    (shop) => () => shop.transactAllSettled(['a'], debit, { key: String, independent: true }),
  ],
])('a conflict with a nested %s advises `tx`, and no more attempts', async (_, helper) => {
  const message = await conflictWith(helper);
  expect(message).toContain('pass `tx` on');
  expect(message).not.toContain('maxAttempts');
});

test('a conflict with another caller of the process advises more attempts', async () => {
  const message = await conflictWith((shop) => AsyncResource.bind(() => shop.transact(debit)));
  expect(message).toContain('maxAttempts');
});
