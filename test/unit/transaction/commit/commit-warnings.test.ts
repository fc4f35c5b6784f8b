import { describe, expect, test } from 'vitest';
import type { Hold } from '../../../../lib/index.ts';
import type { Interceptor } from '../../../../lib/testing/index.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { endingOf, keyOf, lost, TransactionStage } from '../../../support/features/transactions.ts';
import { forgetWarnings } from '../../../support/stage/forget-warnings.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

type Body = (tx: Transaction) => unknown;

const A = { id: 'a' };
const OF_A = { TableName: 'items', Key: A };
const FALSE = { TableName: 'items', Key: { id: 'z' }, ConditionExpression: 'attribute_exists(id)' };

async function setUp(given?: Library, atTable?: Interceptor) {
  const library = given ?? (await loadLibrary());
  forgetWarnings(library);
  const stage = new TransactionStage(library);
  const holdfast = stage.holdfast();
  const shop = stage.client(atTable, holdfast);
  const lock = (name: string) => stage.run(holdfast.lock(name).acquire());
  const [live, ended] = [await lock('live'), await lock('ended')];
  await stage.run(ended.release());
  return {
    stage,
    live,
    ended,
    users: library.names(holdfast, 'users'),
    warnings: captureWarnings(),
    commit: (body: Body) => stage.run(shop.transact(body)),
    commitAll: async (...bodies: Body[]) => {
      const key = (_: Body, index: number) => `${index}`;
      const results = await stage.run(
        shop.transactAllSettled(bodies, (tx, body) => body(tx), { key }),
      );
      expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    },
  };
}

describe('a function that catches hold-ended', () => {
  const write: Body = (tx) => tx.put('items', { ...A, value: 1 });

  /** Makes a function that catches the error of each step. */
  function bodyOf(steps: string, { live, ended, users }: Awaited<ReturnType<typeof setUp>>): Body {
    const claim = (tx: Transaction, under?: Hold) =>
      tx.claim(users, 'Ada', { owner: 'a', ...(under && { under }) });
    const all: Record<string, Body> = {
      write,
      read: (tx) => tx.get('items', A),
      add: (tx) => tx.add({ Delete: OF_A }),
      condition: (tx) =>
        tx.add({ ConditionCheck: { ...OF_A, ConditionExpression: 'attribute_exists(id)' } }),
      refusedInsert: (tx) => tx.insert('items', A),
      unawaitedClaim: (tx) => void claim(tx),
      guard: (tx) => tx.guard(live),
      claimUnder: (tx) => claim(tx, live),
      endedGuard: (tx) => tx.guard(ended),
      endedRelease: (tx) => tx.release(ended),
      endedClaim: (tx) => claim(tx, ended),
    };
    const chosen = steps.split(' ').map((name) => all[name] ?? expect.unreachable(name));
    return async (tx) => {
      for (const step of chosen) await endingOf((async () => step(tx))());
    };
  }

  guarantee(
    'commits, and gets one warning',
    { without: { 'caught-guard-is-silent': 'warnsOnce' } },
    async (library) => {
      const scene = await setUp(library);
      for (const _ of [1, 2]) await scene.commit(bodyOf('write endedGuard', scene));
      expect(scene.stage.storedValue('a')).toBe('1');
      return {
        warnsOnce: scene.warnings.length === 1,
        saysWhatToDo: `${scene.warnings}`.includes('outside transact()'),
      };
    },
  );

  test.each([
    ['write endedRelease', 1],
    ['write endedClaim', 1],
    ['add endedGuard', 1],
    ['unawaitedClaim endedGuard', 1],
    ['write guard write endedGuard', 1],
    ['write guard', 0],
    ['read condition endedGuard write', 0],
    ['refusedInsert endedGuard', 0],
    ['guard write endedGuard', 0],
    ['endedGuard write endedGuard', 0],
    ['claimUnder write endedClaim', 0],
  ])('with the steps "%s" gets %i warnings', async (steps, count) => {
    const scene = await setUp();
    scene.stage.write(keyOf('a'));
    await scene.commit(bodyOf(steps, scene));
    expect(scene.warnings).toHaveLength(count);
  });

  test('gets no warning if it throws after all', async () => {
    const scene = await setUp();
    const committing = scene.commit(async (tx) => {
      await bodyOf('write endedGuard', scene)(tx);
      tx.guard(scene.ended);
    });
    expect([await endingOf(committing), scene.warnings]).toEqual(['hold-ended', []]);
  });

  test.each([
    ['read endedGuard', 0],
    ['write endedGuard', 1],
  ])('answers only for its own steps in a group commit: %s', async (steps, count) => {
    const scene = await setUp();
    await scene.commitAll(bodyOf('guard write', scene), bodyOf(steps, scene));
    expect(scene.warnings).toHaveLength(count);
  });
});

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

describe("an application's own _v", () => {
  const OWN = { ...keyOf('a'), _v: { N: '3' } };
  const put: Body = (tx) => tx.put('items', A);
  const afterRead = (body: Body) => (tx: Transaction) => tx.get('items', A).then(() => body(tx));
  const setting = (name: string) => ({
    ...OF_A,
    UpdateExpression: 'SET #a = :a',
    ExpressionAttributeNames: { '#a': name },
    ExpressionAttributeValues: { ':a': 4 },
  });

  guarantee(
    'is overwritten with one warning',
    { without: { 'own-version-lost-silently': 'warnsOnce' } },
    async (library) => {
      const { stage, commit, warnings } = await setUp(library);
      for (const _ of [1, 2]) {
        stage.write(OWN);
        await commit(afterRead(put));
      }
      return {
        warnsOnce: warnings.length === 1,
        saysWhatToDo: `${warnings}`.includes('rename your attribute'),
      };
    },
  );

  test.each<[string, number, Body]>([
    ['an update', 1, (tx) => tx.update('items', A, { add: { value: 1 } })],
    ['an added update', 1, (tx) => tx.add({ Update: setting('value') })],
    ['an added put', 1, (tx) => tx.add({ Put: { TableName: 'items', Item: A } })],
    ['an added update of it', 0, (tx) => tx.add({ Update: setting('_v') })],
    ['an added put with it', 0, (tx) => tx.add({ Put: { TableName: 'items', Item: OWN } })],
    ['its removal', 0, (tx) => tx.update('items', A, { remove: ['_v'] })],
    ['a delete', 0, (tx) => tx.delete('items', A)],
    ['a write of another item', 0, (tx) => tx.put('items', { id: 'b' })],
  ])('after %s gives %i warnings', async (_, count, body) => {
    const { stage, commit, warnings } = await setUp();
    stage.write(OWN);
    await commit(afterRead(body));
    expect(warnings).toHaveLength(count);
  });

  test('gives no warning for an attempt that is repeated without the write', async () => {
    const { stage, commit, warnings } = await setUp();
    stage.write(OWN);
    const { attempts } = await commit(async (tx) => {
      if ((await tx.get('items', A))?.value === undefined) put(tx);
      stage.write({ ...OWN, _v: { N: '4' }, value: { N: '1' } });
    });
    expect([attempts, warnings]).toEqual([2, []]);
  });

  test.each(['commit', 'commitAll'] as const)('warns after a lost response to %s', async (call) => {
    const scene = await setUp(undefined, async ({ operation }, next) => {
      const response = await next();
      return operation === 'transactWrite' && response.kind === 'applied' ? lost : response;
    });
    scene.stage.write(OWN);
    await scene[call](afterRead(put));
    expect(scene.warnings).toHaveLength(1);
  });
});
