import { describe, expect, test } from 'vitest';
import type { ClaimOptions } from '../../../lib/naming/index.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { endingOf, interrupted, TransactionStage } from '../../support/features/transactions.ts';

type Terms = Omit<ClaimOptions, 'owner'>;

const owner = 'ada';
const SHORT = { leaseMs: 10_000 };
const LONG = { leaseMs: 60_000 };

function setUp(library?: Library) {
  const stage = new TransactionStage(library);
  const holdfast = stage.holdfast();
  const users = stage.library.names(holdfast, 'users');
  const shop = stage.client(undefined, holdfast);
  const step = (tx: Transaction, terms: Terms) => tx.claim(users, 'Lark', { owner, ...terms });
  return {
    stage,
    users,
    shop,
    step,
    claim: (terms: Terms) => stage.run(users.claim('Lark', { owner, ...terms })),
    'tx.claim': async (terms: Terms) =>
      (await stage.run(shop.transact((tx) => step(tx, terms)))).value,
    lock: (name: string) => stage.run(holdfast.lock(name).acquire()),
    isLiveAfter: async (ms: number) => {
      await stage.advance(ms);
      return (await stage.run(endingOf(users.claim('Lark', { owner: 'eve' })))) === 'name-taken';
    },
  };
}

describe.each(['claim', 'tx.claim'] as const)('%s', (call) => {
  guarantee(
    'keeps a confirmed name and its data',
    { without: { 'name-shortened-anyway': 'keepsName', 'claim-erases-the-data': 'keepsData' } },
    async (library) => {
      const { [call]: claim, isLiveAfter } = setUp(library);
      for (const terms of [{ ...SHORT, meta: 'profile' }, {}]) await claim(terms);
      const { expiresAt, meta } = await claim(SHORT);
      return {
        keepsName: await isLiveAfter(30_000),
        hasNoExpiry: expiresAt === undefined,
        keepsData: meta === 'profile',
      };
    },
  );

  test.each([
    [LONG, SHORT],
    [SHORT, LONG],
  ])('keeps the longer of %o and %o, and the new meta', async (first, next) => {
    const { [call]: claim, isLiveAfter, stage, users } = setUp();
    await claim({ ...first, meta: 1 });
    const entry = await claim({ ...next, meta: 2 });
    expect(await stage.run(users.resolve('Lark'))).toEqual({ ...entry, meta: 2 });
    expect([await isLiveAfter(30_000), await isLiveAfter(40_000)]).toEqual([true, false]);
  });

  test('keeps the holdMs of a release', async () => {
    const { [call]: claim, isLiveAfter, stage, users } = setUp();
    await claim({});
    await stage.run(users.release('Lark', { owner, holdMs: 60_000 }));
    expect(await claim(SHORT)).toMatchObject({ name: 'Lark', owner });
    expect([await isLiveAfter(30_000), await isLiveAfter(40_000)]).toEqual([true, false]);
  });

  test("doesn't inherit the lease of a right that has ended with its hold", async () => {
    const { [call]: claim, isLiveAfter, lock, stage } = setUp();
    const under = await lock('it');
    await claim({ ...LONG, under });
    await stage.run(under.release());
    await claim(SHORT);
    expect([await isLiveAfter(5_000), await isLiveAfter(25_000)]).toEqual([true, false]);
  });

  test.each(['false', 0, null])('refuses shorten: %j', async (shorten) => {
    const refusal = { code: 'invalid-argument', argument: 'shorten' };
    await expect(setUp()[call]({ shorten } as never)).rejects.toMatchObject(refusal);
  });

  guarantee(
    'never moves a lease earlier, also under a hold',
    { without: { 'lease-of-a-name-moved-earlier': 'keepsLease' } },
    async (library) => {
      const { [call]: claim, lock } = setUp(library);
      const { expiresAt } = await claim(LONG);
      const alone = await claim(SHORT);
      const under = await lock('it');
      const tied = await claim({ ...SHORT, under });
      return {
        keepsLease: alone.expiresAt === expiresAt,
        keepsLeaseUnderHold: tied.expiresAt === expiresAt,
        takesHold: tied.hold?.token === under.token,
      };
    },
  );

  test('keeps a permanent name out of a hold', async () => {
    const { [call]: claim, isLiveAfter, lock, stage } = setUp();
    const under = await lock('it');
    for (const terms of [{}, { under }]) await claim(terms);
    await stage.run(under.release());
    expect(await isLiveAfter(30_000)).toBe(true);
  });

  test('replaces a lease by a hold, and a hold by another', async () => {
    const { [call]: claim, isLiveAfter, lock, stage } = setUp();
    const [first, second] = [await lock('first'), await lock('second')];
    for (const terms of [SHORT, { under: first }, { under: second }]) await claim(terms);
    await stage.run(first.release());
    expect(await isLiveAfter(30_000)).toBe(true);
    await stage.run(second.release());
    expect(await isLiveAfter(0)).toBe(false);
  });

  test.each([{}, LONG])('with shorten: true replaces the end of %o', async (first) => {
    const { [call]: claim, isLiveAfter } = setUp();
    for (const terms of [first, { ...SHORT, shorten: true }]) await claim(terms);
    expect(await isLiveAfter(30_000)).toBe(false);
  });

  guarantee(
    'drops the data that it names as undefined, and that of a claim that has ended',
    { without: { 'data-of-an-ended-name-returns': 'dropsExpired' } },
    async (library) => {
      const { [call]: claim, lock, stage } = setUp(library);
      await claim({ ...SHORT, meta: 1 });
      await stage.advance(30_000);
      const expired = await claim(SHORT);
      const under = await lock('it');
      await claim({ under, meta: 2 });
      await stage.run(under.release());
      const released = await claim({});
      await claim({ meta: 3 });
      const cleared = await claim({ meta: undefined });
      return {
        dropsExpired: expired.meta === undefined,
        dropsReleased: released.meta === undefined,
        dropsCleared: cleared.meta === undefined,
      };
    },
  );

  guarantee('refuses a missing hold', { without: 'name-under-a-missing-hold' }, async (library) => {
    const { [call]: claim } = setUp(library);
    const endings = [];
    for (const under of [undefined, null]) endings.push(await endingOf(claim({ under } as never)));
    return endings.every((ending) => ending === 'invalid-argument');
  });
});

test('a reservation keeps a confirmation that comes between its read and its write', async () => {
  const { stage, users, shop, step } = setUp();
  const confirm = (name: string) => users.claim(name, { owner });
  const reserving = interrupted(
    () => confirm('Lark'),
    (tx, pause) => step(tx, SHORT).then(pause),
  );
  expect(await stage.run(shop.transact(reserving))).toMatchObject({ attempts: 2 });
  await stage.run(Promise.all([confirm('Owl'), users.claim('Owl', { owner, ...SHORT })]));
  await stage.advance(30_000);
  expect(await stage.run(users.list())).toHaveLength(2);
});

test('an input of a group commit sees an earlier confirmation', async () => {
  const { stage, shop, step, isLiveAfter } = setUp();
  const inputs = [SHORT, {}, SHORT].entries();
  await stage.run(
    shop.transactAllSettled(inputs, (tx, [, terms]) => step(tx, terms), { key: ([at]) => `${at}` }),
  );
  expect(await isLiveAfter(30_000)).toBe(true);
});
