import { beforeEach, describe, expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { loadUnusedLibrary } from '../../../mutation/load.ts';
import * as surface from '../../../mutation/surface.ts';
import { allowWarning, captureWarnings } from '../../../support/stage/warnings.ts';
import { counting, mustNotRun, post, setUp, TABLES, WAYS } from './set-up.ts';

const UNAVAILABLE = { statusCode: 503, headers: { 'retry-after': '1' } };

describe.each(WAYS)('%s', (way) => {
  beforeEach(() => allowWarning('HOLDFAST_ANSWERED_503'));

  test("throws the work's own error, and lets the retry run", async () => {
    const { send } = setUp(way);
    const error = new RangeError('the provider is down');
    await expect(send(post('k'), () => Promise.reject(error))).rejects.toBe(error);
    expect((await send(post('k'), counting())).body).toBe('run 1');
  });

  guarantee(
    'takes no error of the work for one about its key',
    { without: 'http-work-error-is-status' },
    async (library) => {
      const { send } = setUp(way, library);
      const codes = ['fingerprint-mismatch', 'acquire-timeout', 'hold-ended'] as const;
      const thrown: unknown[] = [];
      for (const code of codes) {
        const work = () => Promise.reject(new library.HoldfastError(code, 'inside'));
        await send(post(code), work).catch((error) => thrown.push(error.code));
      }
      return thrown.join() === codes.join();
    },
  );

  test('answers 503 to an outage that a call inside the work has met', async () => {
    const { start, send } = setUp(way);
    const other = start('cut off');
    other.network.isolate();
    const limit = surface.rateLimit(other.holdfast, 'api', { limit: 1, perMs: 1_000 });
    const work = () => limit.tryTake('ada').then(counting());
    expect(await send(post('k'), work)).toMatchObject(UNAVAILABLE);
  });

  test.each([
    ['dead', 'before'],
    ['dead', 'during'],
    ['throttled', 'before'],
    ['throttled', 'during'],
  ])('answers 503 in time if the table is %s %s the work', async (fault, when) => {
    const table = new surface.VirtualTable({ tables: TABLES });
    let isFailing = when === 'before';
    let runs = 0;
    const work = () => {
      if (when === 'during' && ++runs === 1) isFailing = true;
      return { statusCode: 201 };
    };
    const api = table.function(
      'api',
      ({ holdfast }) => {
        const shop = surface.transactions(holdfast, { tables: TABLES });
        return holdfast.handler((event: ReturnType<typeof post>) =>
          way === 'respondOnce'
            ? surface.respondOnce(holdfast, event, work, { caller: 'ada' })
            : surface.respondInTransaction(shop, event, work, { caller: 'ada' }),
        );
      },
      { timeoutMs: 6_000 },
    );
    const failure = { kind: 'reject', reason: 'throttled' } as const;
    api.network.onEvery(fault === 'dead' ? { kind: 'drop' } : failure, () => isFailing);
    expect(await table.clock.run(api.invoke(post('k')))).toMatchObject(UNAVAILABLE);
    isFailing = false;
    await table.clock.advance(60_000);
    expect((await table.clock.run(api.invoke(post('k')))).statusCode).toBe(201);
  });

  test('warns once of an outage, and not for each request', async () => {
    const warnings = captureWarnings();
    const { api, send } = setUp(way, await loadUnusedLibrary());
    api.network.onEvery({ kind: 'reject', reason: 'unavailable' });
    for (const key of ['a', 'b', 'c']) await send(post(key), mustNotRun);
    expect(warnings.filter((text) => text.startsWith('answered with 503'))).toHaveLength(1);
  });

  test('throws if a permission is missing, which no retry repairs', async () => {
    const { api, send } = setUp(way);
    api.network.onEvery({ kind: 'reject', reason: 'access-denied' as never });
    await expect(send(post('k'), counting())).rejects.toMatchObject({ code: 'access-denied' });
  });

  test('sends the requests of the call that it is built on, also for a retry', async () => {
    const { clock, api } = setUp(way);
    const { holdfast, shop, network } = api;
    let requests = 0;
    network.onEvery({ kind: 'drop' }, () => ++requests < 0);
    const count = async (call: (key: string) => Promise<unknown>) => {
      const counts: number[] = [];
      for (const key of ['warm/1', 'order/1', 'order/1']) {
        requests = 0;
        await clock.run(call(key));
        await clock.advance(100);
        counts.push(requests);
      }
      return counts.slice(1);
    };
    const plain = await count((key) =>
      way === 'respondOnce'
        ? surface.once(holdfast, key, counting(), { fingerprint: 1 })
        : shop.transact(counting(), { key, fingerprint: 1 }),
    );
    expect(plain[0]).toBeGreaterThan(1);
    expect(await count((key) => api.respond(post(key), counting()))).toEqual(plain);
  });
});
