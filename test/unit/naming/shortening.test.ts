import { describe, expect, test } from 'vitest';
import type { ClaimOptions } from '../../../lib/naming/index.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { endingOf, interrupted, TransactionStage } from '../../support/features/transactions.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

type Terms = Omit<ClaimOptions, 'owner'>;

const owner = 'ada';
const SHORT = { leaseMs: 10_000 };
const LONG = { leaseMs: 60_000 };
const RESERVE = { ...SHORT, shorten: false };
let scopes = 0;

function setUp(library?: Library) {
  const stage = new TransactionStage(library);
  const holdfast = stage.holdfast();
  // A warning appears once for each scope.
  const users = stage.library.names(holdfast, `users ${scopes++}`);
  const shop = stage.client(undefined, holdfast);
  const step = (tx: Transaction, terms: Terms) => tx.claim(users, 'Lark', { owner, ...terms });
  return {
    stage,
    users,
    shop,
    step,
    warnings: captureWarnings(),
    claim: (terms: Terms) => stage.run(users.claim('Lark', { owner, ...terms })),
    'tx.claim': async (terms: Terms) =>
      (await stage.run(shop.transact((tx) => step(tx, terms)))).value,
    lock: (name: string) => stage.run(holdfast.lock(name).acquire()),
    isKeptAfter: async (ms: number) => {
      await stage.advance(ms);
      return (await stage.run(endingOf(users.claim('Lark', { owner: 'eve' })))) === 'name-taken';
    },
  };
}

describe.each(['claim', 'tx.claim'] as const)('%s', (call) => {
  guarantee(
    'with shorten: false keeps a confirmed name',
    { without: { 'name-shortened-anyway': 'keepsName' } },
    async (library) => {
      const { [call]: claim, isKeptAfter, warnings } = setUp(library);
      for (const terms of [RESERVE, { shorten: false }]) await claim(terms);
      const { expiresAt } = await claim(RESERVE);
      return {
        keepsName: await isKeptAfter(30_000),
        hasNoExpiry: expiresAt === undefined,
        warnsOfNothing: warnings.length === 0,
      };
    },
  );

  test.each([
    [LONG, SHORT],
    [SHORT, LONG],
  ])('with shorten: false keeps the longer of %o and %o, and the new meta', async (first, next) => {
    const { [call]: claim, isKeptAfter, stage, users } = setUp();
    await claim({ ...first, meta: 1 });
    const entry = await claim({ ...next, meta: 2, shorten: false });
    expect(await stage.run(users.resolve('Lark'))).toEqual({ ...entry, meta: 2 });
    expect([await isKeptAfter(30_000), await isKeptAfter(40_000)]).toEqual([true, false]);
  });

  test('with shorten: false keeps the holdMs of a release', async () => {
    const { [call]: claim, isKeptAfter, stage, users } = setUp();
    await claim({});
    await stage.run(users.release('Lark', { owner, holdMs: 60_000 }));
    expect(await claim(RESERVE)).toMatchObject({ name: 'Lark', owner });
    expect([await isKeptAfter(30_000), await isKeptAfter(40_000)]).toEqual([true, false]);
  });

  guarantee(
    'with shorten: false does not tie a present right to another hold',
    { without: 'name-shortened-by-a-hold' },
    async (library) => {
      for (const present of [{}, LONG, undefined]) {
        const { [call]: claim, isKeptAfter, lock, stage } = setUp(library);
        const first = await claim(present ?? { under: await lock('first') });
        const under = await lock('second');
        const second = await claim({ under, shorten: false });
        await stage.run(under.release());
        if (!(await isKeptAfter(30_000))) return false;
        expect(second).toEqual(first);
      }
      return true;
    },
  );

  test('with shorten: false leaves a name under its hold', async () => {
    const { [call]: claim, isKeptAfter, lock, stage } = setUp();
    const under = await lock('it');
    await claim({ ...SHORT, under });
    await claim({ under, shorten: false });
    await claim(RESERVE);
    expect(await isKeptAfter(30_000)).toBe(true);
    await stage.run(under.release());
    expect(await isKeptAfter(0)).toBe(false);
  });

  test('with shorten: false and a hold still extends a lease', async () => {
    const { [call]: claim, isKeptAfter, lock } = setUp();
    await claim(SHORT);
    await claim({ ...LONG, under: await lock('it'), shorten: false });
    expect([await isKeptAfter(30_000), await isKeptAfter(40_000)]).toEqual([true, false]);
  });

  guarantee(
    'with shorten: false replaces a right that has ended',
    { without: { 'name-keeps-a-past-end': 'isKeptUnderHold' } },
    async (library) => {
      const { [call]: claim, isKeptAfter, lock, stage } = setUp(library);
      await claim(SHORT);
      await stage.advance(30_000);
      const under = await lock('it');
      await claim({ under, shorten: false });
      const isKeptUnderHold = await isKeptAfter(0);
      await stage.run(under.release());
      // Otherwise the name has another owner by now.
      if (isKeptUnderHold) await claim(RESERVE);
      return {
        isKeptUnderHold,
        isKeptForLease: await isKeptAfter(5_000),
        endsWithLease: !(await isKeptAfter(30_000)),
      };
    },
  );

  test.each(['false', 0, null])('refuses shorten: %j', async (shorten) => {
    const refusal = { code: 'invalid-argument', argument: 'shorten' };
    await expect(setUp()[call]({ shorten } as never)).rejects.toMatchObject(refusal);
  });

  guarantee(
    'warns once that a lease makes a permanent name temporary',
    { without: { 'name-shortened-silently': 'warnsOnce' } },
    async (library) => {
      const { [call]: claim, isKeptAfter, warnings } = setUp(library);
      for (const terms of [{}, SHORT, {}, SHORT]) await claim(terms);
      expect(await isKeptAfter(30_000)).toBe(false);
      return {
        warnsOnce: warnings.length === 1,
        namesTheOption: `${warnings}`.includes('shorten: false'),
      };
    },
  );

  test('warns that a hold makes a permanent name temporary', async () => {
    const { [call]: claim, lock, warnings } = setUp();
    for (const terms of [{}, { under: await lock('it') }]) await claim(terms);
    expect(warnings).toHaveLength(1);
  });

  test('does not warn of renewals, confirmations, or shorten: true', async () => {
    const { [call]: claim, isKeptAfter, warnings } = setUp();
    for (const terms of [LONG, SHORT, {}, {}, { ...SHORT, shorten: true }]) await claim(terms);
    expect([await isKeptAfter(30_000), warnings]).toEqual([false, []]);
  });
});

test('a reservation keeps a confirmation that comes between its read and its write', async () => {
  const { stage, users, shop, step } = setUp();
  const confirm = (name: string) => users.claim(name, { owner });
  const reserving = interrupted(
    () => confirm('Lark'),
    (tx, pause) => step(tx, RESERVE).then(pause),
  );
  expect(await stage.run(shop.transact(reserving))).toMatchObject({ attempts: 2 });
  await stage.run(Promise.all([confirm('Owl'), users.claim('Owl', { owner, ...RESERVE })]));
  await stage.advance(30_000);
  expect(await stage.run(users.list())).toHaveLength(2);
});

test.each([
  { stored: {}, steps: [SHORT, LONG], warns: 1 },
  { stored: {}, steps: [SHORT, {}], warns: 0 },
  { stored: {}, steps: [SHORT, 'release'], warns: 0 },
  { stored: {}, steps: ['release', SHORT], warns: 0 },
  { stored: {}, steps: [SHORT, 'throw'], warns: 0 },
  { stored: {}, steps: [{ ...LONG, shorten: true }, SHORT], warns: 0 },
  { stored: SHORT, steps: [{}, SHORT], warns: 0 },
] as const)('a transaction warns only of what it commits: %j', async ({ stored, steps, warns }) => {
  const { stage, users, shop, step, claim, warnings } = setUp();
  await claim(stored);
  const committing = shop.transact(async (tx) => {
    for (const each of steps) {
      if (each === 'throw') throw new Error('no');
      if (each === 'release') await tx.releaseName(users, 'Lark', { owner, holdMs: 60_000 });
      else await step(tx, each);
    }
  });
  await stage.run(committing.catch(({ message }) => expect(message).toBe('no')));
  expect(warnings).toHaveLength(warns);
});

test.each([
  { terms: RESERVE, isKept: true, warns: 0 },
  { terms: SHORT, isKept: false, warns: 1 },
])('an input of a group commit sees an earlier confirmation: %j', async (given) => {
  const { stage, shop, step, isKeptAfter, warnings } = setUp();
  const inputs = [given.terms, {}, given.terms];
  const claim = (tx: Transaction, [, terms]: [number, Terms]) => step(tx, terms);
  await stage.run(shop.transactAllSettled(inputs.entries(), claim, { key: ([at]) => `${at}` }));
  expect([await isKeptAfter(30_000), warnings.length]).toEqual([given.isKept, given.warns]);
});
