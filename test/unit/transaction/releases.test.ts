import { expect, test } from 'vitest';
import type { Hold } from '../../../lib/index.ts';
import type { Interceptor } from '../../../lib/testing/index.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { endingOf, keyOf, lost, TransactionStage } from '../../support/features/transactions.ts';

/** A worker releases its lock if the queue is empty, but a job arrives before its commit. */
async function drain(
  withJob: (tx: Transaction, hold: Hold) => void,
  { library, atTable }: { library?: Library; atTable?: Interceptor } = {},
) {
  const stage = new TransactionStage(library);
  const holdfast = stage.holdfast();
  const hold = await stage.run(holdfast.lock('drain').acquire());
  const call = stage.client(atTable, holdfast).transact(async (tx) => {
    if (await tx.get('items', { id: 'job' })) return withJob(tx, hold);
    stage.write(keyOf('job'));
    tx.release(hold);
  });
  const ending = await stage.run(endingOf(call));
  const isFree = async () =>
    (await stage.run(holdfast.lock('drain').explain())).holders.length === 0;
  return { stage, hold, ending, isFree };
}

const LAST_ATTEMPTS = {
  writes: (tx: Transaction) => tx.delete('items', { id: 'job' }),
  'only reads': () => {},
  throws: () => {
    throw new Error('bad job');
  },
};

for (const [what, withJob] of Object.entries(LAST_ATTEMPTS)) {
  guarantee(
    `a hold stays if only a discarded attempt releases it, and the last one ${what}`,
    { without: { 'discarded-attempt-releases': 'staysTaken' } },
    async (library) => {
      const { stage, hold, isFree } = await drain(withJob, { library });
      await stage.advance(60_000);
      return { holdGoesOn: hold.ended === undefined, staysTaken: !(await isFree()) };
    },
  );
}

test('a later transaction can release the hold that has stayed', async () => {
  const { stage, hold, isFree } = await drain(LAST_ATTEMPTS.writes);
  await stage.run(stage.client().transact((tx) => tx.release(hold)));
  expect(hold.ended?.reason).toBe('released');
  expect(await isFree()).toBe(true);
});

guarantee(
  'a hold ends if nobody knows whether a commit will release it',
  { without: 'hold-resumed-in-doubt' },
  async (library) => {
    let commits = 0;
    const atTable: Interceptor = async ({ operation }, next) => {
      if (operation === 'transactWrite') commits += 1;
      return commits > 1 ? lost : next();
    };
    const { hold, ending } = await drain(LAST_ATTEMPTS.writes, { library, atTable });
    expect(ending).toBe('outcome-unknown');
    return hold.ended !== undefined;
  },
);

test('a hold ends if the last attempt fails because it has found it released', async () => {
  const { ending, isFree } = await drain((_, hold) => hold.throwIfEnded());
  expect([ending, await isFree()]).toEqual(['hold-ended', true]);
});

test('a later attempt can guard the hold that a discarded one has released', async () => {
  const { ending, isFree } = await drain((tx, hold) => tx.guard(hold));
  expect([ending, await isFree()]).toMatchObject([{ attempts: 2 }, false]);
});
