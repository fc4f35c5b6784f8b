import { describe, expect, test } from 'vitest';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { endingOf, keyOf, TransactionStage } from '../../../support/features/transactions.ts';
import { forgetWarnings } from '../../../support/stage/forget-warnings.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

type Body = (tx: Transaction) => unknown;

const A = { id: 'a' };
const FALSE = { TableName: 'items', Key: { id: 'z' }, ConditionExpression: 'attribute_exists(id)' };

async function setUp(given?: Library) {
  const library = given ?? (await loadLibrary());
  forgetWarnings(library);
  const stage = new TransactionStage(library);
  const shop = stage.client();
  return {
    stage,
    warnings: captureWarnings(),
    commit: (body: Body) => stage.run(shop.transact(body)),
    commitAll: async (...bodies: Body[]) => {
      const key = (body: Body) => `${bodies.indexOf(body)}`;
      const results = await stage.run(
        shop.transactAllSettled(bodies, (tx, body) => body(tx), { key }),
      );
      expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    },
  };
}

describe('a commit that is too large to compare', () => {
  /** Stores pages of 300 KB, and returns a function that rewrites them. */
  function rewrite(stage: TransactionStage, ids: string): Body {
    for (const id of ids) stage.write({ ...keyOf(id), text: { S: 'a'.repeat(300_000) } });
    return async (tx) => {
      await tx.getAll([...ids].map((id) => ['items', { id }]));
      for (const id of ids) tx.put('items', { id, text: 'b'.repeat(300_000) });
    };
  }

  guarantee(
    'warns once',
    { without: { 'uncompared-values-are-silent': 'warnsOnce' } },
    async (library) => {
      const { stage, commit, warnings } = await setUp(library);
      for (const _ of [1, 2]) await commit(rewrite(stage, 'abcdefgh'));
      return { warnsOnce: warnings.length === 1, saysWhatToDo: `${warnings}`.includes('Split it') };
    },
  );

  test.each([
    [['abcd', 'efgh'], 0],
    [['abcdefgh', 'i'], 1],
  ])('with the inputs %j of a group commit gives %i warnings', async (inputs, count) => {
    const { stage, commitAll, warnings } = await setUp();
    await commitAll(...inputs.map((ids) => rewrite(stage, ids)));
    expect(warnings).toHaveLength(count);
  });

  test.each([
    [120, 0],
    [200, 1],
  ])('with %i attributes gives %i warnings', async (length, count) => {
    const { commit, warnings } = await setUp();
    const fields = Object.fromEntries(Array.from({ length }, (_, index) => [`f${index}`, 0]));
    await commit((tx) => tx.put('items', { ...A, ...fields }));
    await commit(async (tx) => tx.put('items', { ...(await tx.get('items', A)), f0: 1 }));
    expect(warnings).toHaveLength(count);
  });

  test('warns if the function looks for more absent attributes than fit', async () => {
    const { commit, warnings } = await setUp();
    await commit((tx) => tx.put('items', A));
    await commit(async (tx) => {
      const item = await tx.get('items', A);
      const votes = Array.from({ length: 200 }, (_, voter) => item?.[`vote-${voter}`]);
      tx.update('items', A, { set: { votes: votes.filter(Boolean).length } });
    });
    expect(warnings).toHaveLength(1);
  });

  test('does not warn if it is refused', async () => {
    const { stage, commit, warnings } = await setUp();
    const body = rewrite(stage, 'abcdefgh');
    const committing = commit((tx) => {
      tx.add({ ConditionCheck: FALSE });
      return body(tx);
    });
    expect([await endingOf(committing), warnings]).toEqual(['check-failed', []]);
  });
});
