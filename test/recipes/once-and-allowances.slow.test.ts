/** Programs on `once` and rate limits, in an outage and in a server that keeps running. */
import { expect, test } from 'vitest';
import type { RateLimit } from '../../lib/api/rate-limit.ts';
import { sleep } from '../../lib/core/util/clock.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { findBlock, RETIRED } from './blocks.ts';
import { type Edit, findRecipe } from './load.ts';

const console = { log() {} };

test('two instances never migrate concurrently after an outage', async () => {
  captureWarnings();
  const mostConcurrent = async (edit?: Edit) => {
    const table = new VirtualTable();
    const start = findBlock({ path: RETIRED, has: 'migrateOnce' }, edit);
    let [running, most] = [0, 0];
    const instances = ['a', 'b'].map((label) => {
      const { holdfast, clock, network } = table.process(label);
      const runStep = async (_: string, signal: AbortSignal) => {
        running += 1;
        most = Math.max(most, running);
        await sleep(clock, 25_000, signal).finally(() => (running -= 1));
      };
      clock.startTimer(10_000, () => network.isolate());
      clock.startTimer(40_000, () => network.heal());
      return start({ holdfast, runStep });
    });
    const results = await table.clock.run(Promise.allSettled(instances));
    expect(results.map(({ status }) => status)).toContain('fulfilled');
    return most;
  };
  expect(await mostConcurrent()).toBe(1);
  const ignoresSignal = { find: 'hold: Hold', replace: '_, hold = new AbortController()' };
  expect(await mostConcurrent(ignoresSignal)).toBe(2);
});

test('a migration whose last step returns early at a shutdown runs again', async () => {
  captureWarnings();
  const isFinished = async (edit?: Edit) => {
    const table = new VirtualTable();
    const start = findBlock({ path: RETIRED, has: 'migrateOnce' }, edit);
    const finished: string[] = [];
    const runStep = (step: string, signal: AbortSignal) =>
      sleep(table.clock, 2_000, signal).then(() => signal.aborted || finished.push(step));
    const { holdfast } = table.process('old');
    table.clock.startTimer(5_000, () => void holdfast.close());
    await table.clock.run(Promise.allSettled([start({ holdfast, runStep })]));
    await table.clock.run(start({ holdfast: table.process('new').holdfast, runStep }));
    return finished.includes('index it');
  };
  expect(await isFinished()).toBe(true);
  expect(await isFinished({ find: 'hold.signal.throwIfAborted();', replace: '' })).toBe(false);
});

test('a parcel that arrives again after four weeks in queues is not shipped again', async () => {
  const countShipments = async (edit?: Edit) => {
    const table = new VirtualTable();
    const recipe = findRecipe<(event: object) => Promise<unknown>>(['handler', 'ship'], edit);
    let shipments = 0;
    const ship = async () => (shipments += 1);
    const shipper = table.function('shipper', ({ holdfast }) => recipe({ holdfast, ship }));
    for (const messageId of ['first', 'redriven']) {
      await table.clock.run(shipper.invoke({ Records: [{ messageId, body: '{"id":"p1"}' }] }));
      await table.clock.advance(28 * 86_400_000);
    }
    return shipments;
  };
  expect(await countShipments()).toBe(1);
  expect(await countShipments({ find: '30 * 86_400_000', replace: '14 * 24 * 3_600_000' })).toBe(2);
});

test('a server gets new rates after an hour', async () => {
  const laterRate = async (edit?: Edit) => {
    const table = new VirtualTable();
    const rates = [1, 2];
    const askBank = async () => ({ EUR: rates.shift() });
    const recipe = findRecipe<() => Promise<object>>(['getRates'], edit);
    const getRates = recipe({ holdfast: table.process('server').holdfast, askBank });
    await table.clock.run(getRates());
    await table.clock.advance(3_700_000);
    return table.clock.run(getRates());
  };
  expect(await laterRate()).toEqual({ EUR: 2 });
  const readsAtStart = { find: '() => once(', replace: '() => rates;\nconst rates = once(' };
  expect(await laterRate(readsAtStart)).toEqual({ EUR: 1 });
});

test('a call that the service rejects costs no tokens, and one that times out does', async () => {
  type Declared = { tokens: RateLimit; askWithinLimit(userId: string): Promise<unknown> };
  const tokensAfter = async (status: number | undefined, edit?: Edit) => {
    const table = new VirtualTable();
    let failure: Error | undefined;
    const askModel = async () => (failure ? Promise.reject(failure) : { usedTokens: 500 });
    const start = findBlock<Declared>({ path: RETIRED, has: 'askModel' }, edit);
    const { holdfast } = table.process('api');
    const { tokens, askWithinLimit } = await table.clock.run(
      start({ holdfast, askModel, console }),
    );
    failure = Object.assign(new Error('failed'), { status });
    await expect(table.clock.run(askWithinLimit('ada'))).rejects.toBe(failure);
    return (await table.clock.run(tokens.peek('ada'))).remaining;
  };
  for (const status of [429, 503]) expect(await tokensAfter(status)).toBeCloseTo(100_000, -1);
  for (const status of [504, undefined]) expect(await tokensAfter(status)).toBeCloseTo(92_000, -1);
  expect(await tokensAfter(503, { find: 'await refund(8_000);', replace: ';' })).toBeCloseTo(
    92_000,
    -1,
  );
});

test('a monthly allowance starts again in a server that keeps running', async () => {
  type Declared = { takeImage(userId: string): Promise<{ remaining: number }> };
  const leftInFebruary = async (edit?: Edit) => {
    const table = new VirtualTable();
    let today = '2027-01-31';
    class Calendar {
      toISOString = () => today;
    }
    const start = findBlock<Declared>(
      { path: 'docs/reference/rate-limits.md', has: 'takeImage' },
      edit,
    );
    const { holdfast } = table.process('server');
    const { takeImage } = await table.clock.run(start({ holdfast, console, Date: Calendar }));
    today = '2027-02-01';
    return (await table.clock.run(takeImage('user/7'))).remaining;
  };
  expect(await leftInFebruary()).toBe(999);
  const head = 'function takeImage(userId: string) {';
  const month = 'const month = new Date().toISOString().slice(0, 7);';
  expect(await leftInFebruary({ find: `${head}\n  ${month}`, replace: `${month}\n${head}` })).toBe(
    998,
  );
});
