import type { Context } from 'aws-lambda';
import { describe, expect, test } from 'vitest';
import { VirtualTable } from '../../../lib/testing/index.ts';

describe('a virtual function', () => {
  test('reuses an idle environment, and starts another while that is busy', async () => {
    const table = new VirtualTable();
    const fn = table.function('fn', ({ sleep }) => {
      let calls = 0;
      return () => sleep(100).then(() => ++calls);
    });
    expect(await table.clock.run(fn.invoke({}))).toBe(1);
    expect(await table.clock.run(Promise.all([fn.invoke({}), fn.invoke({})]))).toEqual([2, 1]);
    expect(fn.coldStarts).toBe(2);
  });

  test('lets a request leave that starts as the handler returns', async () => {
    const table = new VirtualTable();
    const fn = table.function('fn', ({ holdfast }) => async () => {
      const hold = await holdfast.lock('it').acquire({ leaseMs: 60_000 });
      void hold.release();
    });
    const check = table.function(
      'check',
      ({ holdfast }) =>
        () =>
          holdfast.lock('it').explain(),
    );
    await table.clock.run(fn.invoke({}));
    await table.clock.advance(1_000);
    expect(await table.clock.run(check.invoke({}))).toMatchObject({ free: 1 });
  });

  test.each([
    ['runs', 60_000],
    ['stops', 0],
  ] as const)('fires no timer while frozen, and its clock %s', async (frozenClock, passedMs) => {
    const table = new VirtualTable();
    let fired = 0;
    const fn = table.function(
      'fn',
      ({ clock }) =>
        () => {
          clock.startTimer(10, () => fired++);
          return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
        },
      { frozenClock },
    );
    const first = await table.clock.run(fn.invoke({}));
    await table.clock.advance(60_000);
    expect(fired).toBe(0);
    expect(await table.clock.run(fn.invoke({}))).toEqual({
      monotonicMs: first.monotonicMs + passedMs,
      wallMs: first.wallMs + 60_000,
    });
  });

  test.each([
    [1, false],
    [8, true],
  ])('times out with concurrency %i, and the handler runs on: %s', async (concurrency, runsOn) => {
    const table = new VirtualTable();
    let hasFinished = false;
    const fn = table.function(
      'fn',
      ({ sleep }) =>
        async () => {
          await sleep(5_000);
          hasFinished = true;
        },
      { concurrency },
    );
    await expect(table.clock.run(fn.invoke({}))).rejects.toMatchObject({ reason: 'timed-out' });
    expect(table.clock.monotonicMs()).toBe(3_000);
    await table.clock.advance(10_000);
    expect(hasFinished).toBe(runsOn);
  });

  test('gets an asynchronous event three times, with one request id', async () => {
    const table = new VirtualTable();
    const [times, ids] = [[] as number[], new Set<string>()];
    const fn = table.function('fn', ({ kill }) => (_, { awsRequestId }) => {
      times.push(table.clock.monotonicMs());
      ids.add(awsRequestId);
      kill();
    });
    await expect(table.clock.run(fn.send({}))).rejects.toMatchObject({ reason: 'killed' });
    expect([times, ids.size, fn.coldStarts]).toEqual([[0, 60_000, 180_000], 1, 3]);
  });

  test('starts copies with the state of one initialization, and then they differ', async () => {
    const table = new VirtualTable();
    const fn = table.function(
      'fn',
      async ({ holdfast, clock }) => {
        const take = async (name: string) =>
          (await holdfast.lock(name).acquire({ leaseMs: 60_000 })).grant.id;
        const before = [await take('init'), clock.wallMs()];
        return async (name: string) => ({ before, after: await take(name) });
      },
      { snapshot: true },
    );
    const [one, other] = await table.clock.run(Promise.all([fn.invoke('a'), fn.invoke('b')]));
    expect(one.before).toEqual(other.before);
    expect(one.after).not.toBe(other.after);
    expect(table.capacity.bill().writeUnits).toBe(3);
  });

  test("never gives a copy's write the response to the original's write of another item", async () => {
    const table = new VirtualTable();
    let starts = 0;
    const fn = table.function(
      'fn',
      async ({ holdfast }) => {
        // A pause can make a copy send other requests than the original. This name stands for that.
        const lock = holdfast.lock(`init-${starts++}`);
        const outcome = await lock.acquire({ leaseMs: 60_000, timeoutMs: 2_000 }).then(
          () => 'acquired',
          () => 'no response',
        );
        return () => outcome;
      },
      { snapshot: true },
    );
    expect(await table.clock.run(fn.invoke({}))).toBe('no response');
  });

  test.each([false, true])('initializes again after a failure, snapshot: %s', async (snapshot) => {
    const table = new VirtualTable();
    let starts = 0;
    const fn = table.function(
      'fn',
      () => {
        if (starts++ === 0) throw new Error('no secret');
        return () => 'works';
      },
      { snapshot },
    );
    await expect(table.clock.run(fn.invoke({}))).rejects.toThrow('no secret');
    expect(await table.clock.run(fn.invoke({}))).toBe('works');
  });

  test.each([
    { timeoutMs: 0 },
    { timeout: 3 },
    { frozenClock: true },
    { snapshot: true, concurrency: 2 },
  ])('refuses the options %o', (options) => {
    const deploy = () => new VirtualTable().function('fn', () => () => {}, options as never);
    expect(deploy).toThrow(expect.objectContaining({ code: 'invalid-argument' }));
  });
});

describe("a handler with Lambda's own type of context", () => {
  test('gets every member of that type', async () => {
    const table = new VirtualTable();
    const fn = table.function('print', () => (_: object, context: Context) => [
      context.invokedFunctionArn.split(':').at(-1),
      context.logGroupName,
      context.getRemainingTimeInMillis(),
    ]);
    expect(await table.clock.run(fn.invoke({}))).toEqual(['print', '/aws/lambda/print', 3_000]);
  });

  test('is told to return its result, if it passes that to the context', async () => {
    const table = new VirtualTable();
    const fn = table.function('print', () => (_: object, context: Context) => context.succeed(1));
    await expect(table.clock.run(fn.invoke({}))).rejects.toThrow('return or throw instead');
  });
});
