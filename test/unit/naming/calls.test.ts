import { describe, expect, test } from 'vitest';
import type { Failure } from '../../../lib/core/table/engine.ts';
import { isHoldfastError, type WaitOptions } from '../../../lib/index.ts';
import { ids, names, sequence } from '../../../lib/naming/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { endingOf } from '../../support/features/transactions.ts';
import { Stage } from '../../support/stage/stage.ts';
import { allowWarning } from '../../support/stage/warnings.ts';

const AWAY = { reason: 'unavailable', retryable: true, message: 'away' } as const;
const EXPIRED = { reason: 'access-denied', retryable: true, message: 'expired' } as const;
const me = { owner: 'me' };

/** A process that has had a response. While `fault` is set, its requests fail. */
async function open(library?: Library) {
  const stage = new Stage(library);
  const table = { requests: 0, fault: undefined as Failure | undefined, isApplied: false };
  const { holdfast } = stage.process('a', {
    atTable: async (_, serve) => {
      table.requests += 1;
      if (table.fault === undefined) return serve();
      if (table.isApplied) await serve();
      return { kind: 'failed', failure: table.fault };
    },
  });
  await stage.run(holdfast.lock('earlier').explain());
  return { stage, table, holdfast, users: (library?.names ?? names)(holdfast, 'users') };
}

type Opened = Awaited<ReturnType<typeof open>>;
const CALLS: Record<string, (opened: Opened, options: WaitOptions) => Promise<unknown>> = {
  next: ({ holdfast }, options) => sequence(holdfast, 'it').next(options),
  take: ({ holdfast }, options) => sequence(holdfast, 'it').take(30, options),
  advanceTo: ({ holdfast }, options) => sequence(holdfast, 'it').advanceTo(7, options),
  ready: ({ holdfast }, options) => ids(holdfast, 'it').ready(options),
  claim: ({ users }, options) => users.claim('Ada', { ...me, ...options }),
  release: ({ users }, options) => users.release('Ada', { ...me, ...options }),
  resolve: ({ users }, options) => users.resolve('Ada', options),
  list: ({ users }, options) => users.list(options),
};

describe.each(Object.entries(CALLS))('%s', (_, call) => {
  test('succeeds with timeoutMs: 0, and ends within a request timeout in an outage', async () => {
    const healthy = await open();
    await healthy.stage.run(call(healthy, { timeoutMs: 0 }));
    const opened = await open();
    opened.table.fault = AWAY;
    const ending = endingOf(call(opened, { timeoutMs: 0 }));
    expect(await opened.stage.run(ending, 3_000)).toBe('store-unavailable');
  });

  test('sends nothing with an aborted signal, and ends when it aborts', async () => {
    const opened = await open();
    const { requests } = opened.table;
    const signal = AbortSignal.abort(new Error('enough'));
    expect(await opened.stage.run(endingOf(call(opened, { signal })))).toBe('enough');
    expect(opened.table.requests).toBe(requests);
    opened.table.fault = AWAY;
    const stop = new AbortController();
    const ending = endingOf(call(opened, { signal: stop.signal }));
    await opened.stage.advance(100);
    stop.abort(new Error('enough'));
    expect(await ending).toBe('enough');
  });
});

test('a caller of a sequence who joins late has its full patience', async () => {
  const { stage, table, holdfast } = await open();
  table.fault = AWAY;
  const first = endingOf(sequence(holdfast, 'it').next());
  await stage.advance(4_000);
  const second = sequence(holdfast, 'it').next();
  expect(await stage.run(first)).toBe('store-unavailable');
  table.fault = undefined;
  expect(await stage.run(second)).toBe(1);
});

guarantee(
  'ids work again within two seconds after an outage or expired credentials',
  { without: 'ids-wait-for-next-renewal' },
  async (library) => {
    allowWarning('HOLDFAST_KEEPS_FAILING');
    const works: boolean[] = [];
    for (const [fault, forMs] of [
      [AWAY, 62_000],
      [EXPIRED, 75_000],
      [{ ...EXPIRED, retryable: false }, 90_000],
    ] as const) {
      const { stage, table, holdfast } = await open(library);
      const orders = library.ids(holdfast, 'it');
      await stage.run(orders.ready());
      table.fault = fault;
      await stage.advance(forMs);
      table.fault = undefined;
      await stage.advance(2_000);
      works.push(typeof (await endingOf((async () => orders.next())())) === 'bigint');
    }
    return works.every(Boolean);
  },
);

test('ready() waits through expired credentials, and keeps its slot if responses are lost', async () => {
  const { stage, table, holdfast } = await open();
  const orders = ids(holdfast, 'it');
  table.fault = EXPIRED;
  const ready = orders.ready();
  await stage.advance(30_000);
  table.fault = undefined;
  await stage.run(ready);
  const { slot } = orders.decode(orders.next());
  Object.assign(table, { fault: AWAY, isApplied: true });
  await stage.advance(70_000);
  table.fault = undefined;
  await stage.advance(2_000);
  expect(orders.decode(orders.next()).slot).toBe(slot);
});

describe('a name', () => {
  test('is refused if it is only short once it is normalized', async () => {
    const { users } = await open();
    for (const padding of [' ', '\u200d']) {
      const claim = users.claim(`ann${padding.repeat(600)}lee`, me);
      await expect(claim).rejects.toMatchObject({ argument: 'name' });
    }
  });

  test('keeps its first spelling until its claim has ended', async () => {
    const { stage, users } = await open();
    const claim = async (name: string) =>
      (await stage.run(users.claim(name, { ...me, leaseMs: 2_000 }))).name;
    expect([await claim('Zoë'), await claim('zoë')]).toEqual(['Zoë', 'Zoë']);
    await stage.advance(10_000);
    expect(await claim('ZOË')).toBe('ZOË');
  });

  test('that is taken is a field of the error', async () => {
    const { stage, users } = await open();
    await stage.run(users.claim('Zoë', me));
    const error = await stage.run(users.claim('ZOË', { owner: 'you' }).catch((each) => each));
    const fields = isHoldfastError(error, 'name-taken') && [error.scope, error.takenName];
    expect(fields).toEqual(['users', 'ZOË']);
  });

  test('costs each of many renewals at once a few requests', async () => {
    const { stage, table, users } = await open();
    await stage.run(Promise.all(Array.from({ length: 100 }, () => users.claim('Zoë', me))));
    expect(table.requests).toBeLessThan(6 * 100);
  });
});

test("meta and a leader's value take interfaces, but only JSON", async () => {
  interface Place {
    readonly host: string;
    readonly tags?: readonly { readonly port: number }[] | undefined;
    readonly next?: Place;
  }
  const place: Place = { host: 'a' };
  const { stage, holdfast, users } = await open();
  const election = holdfast.election('it');
  expect((await stage.run(users.claim('a', { ...me, meta: place }))).meta).toEqual(place);
  const shop = transactions(holdfast, { tables: {} });
  await stage.run(shop.transact((tx) => tx.claim(users, 'b', { ...me, meta: place })));
  await stage.run(election.lead(place, (leadership) => leadership.proclaim([place])));
  expect((await stage.run(election.campaign({ place }))).value).toEqual({ place });
  // @ts-expect-error a date is no JSON
  await expect(election.campaign({ at: new Date(0) })).rejects.toThrow('value.at');
  // @ts-expect-error a map is no JSON
  await expect(users.claim('c', { ...me, meta: new Map() })).rejects.toThrow('meta');
  const odd = JSON.parse('{"a":{"__proto__":1}}');
  await expect(users.claim('c', { ...me, meta: odd })).rejects.toThrow('meta.a.__proto__');
  await expect(election.campaign(odd)).rejects.toThrow('value.a.__proto__');
});
