import { expect, test } from 'vitest';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { endingOf, TransactionStage } from '../../../support/features/transactions.ts';

async function setUp(library?: Library) {
  const stage = new TransactionStage(library);
  const holdfast = stage.holdfast();
  const lock = (name: string) => stage.run(holdfast.lock(name).acquire());
  const [live, ended] = [await lock('live'), await lock('ended')];
  await stage.run(ended.release());
  const users = stage.library.names(holdfast, 'users');
  return { stage, live, ended, users, shop: stage.client(undefined, holdfast) };
}

type Scene = Awaited<ReturnType<typeof setUp>>;
type Step = (tx: Transaction, scene: Scene) => unknown;

/** Makes a function that catches the error of a step, and then writes. */
function writeAfter(step: Step, scene: Scene, id = 'a') {
  return async (tx: Transaction) => {
    await endingOf((async () => step(tx, scene))());
    tx.put('items', { id, value: 1 });
  };
}

const guardEnded: Step = (tx, { ended }) => tx.guard(ended);

for (const [name, bug, step] of [
  ['guard', 'caught-guard-commits', guardEnded],
  ['release', 'caught-guard-commits', (tx, { ended }) => tx.release(ended)],
  [
    'claim under a hold',
    'caught-claim-commits',
    (tx, { users, ended }) => tx.claim(users, 'Ada', { owner: 'a', under: ended }),
  ],
] as const satisfies readonly (readonly [string, string, Step])[]) {
  guarantee(
    `a failed ${name} fails the transaction, although the function catches its error`,
    { without: { [bug]: 'writesNothing' } },
    async (library) => {
      const scene = await setUp(library);
      const ending = await scene.stage.run(endingOf(scene.shop.transact(writeAfter(step, scene))));
      return {
        throwsTheError: ending === 'hold-ended',
        writesNothing: scene.stage.storedValue('a') === undefined,
      };
    },
  );
}

test('a guard of something that is no hold fails the transaction too', async () => {
  const scene = await setUp();
  const call = scene.shop.transact(writeAfter((tx) => tx.guard(undefined as never), scene));
  expect(await scene.stage.run(endingOf(call))).toBe('invalid-argument');
});

test('a function may go on after a name that it claims under a live hold was taken', async () => {
  const scene = await setUp();
  await scene.stage.run(scene.users.claim('Ada', { owner: 'other' }));
  const claim: Step = (tx, { users, live }) => tx.claim(users, 'Ada', { owner: 'a', under: live });
  await scene.stage.run(scene.shop.transact(writeAfter(claim, scene)));
  expect(scene.stage.storedValue('a')).toBe('1');
});

test('in a group commit, a failed guard fails only its own input', async () => {
  const scene = await setUp();
  const guardLive: Step = (tx, { live }) => tx.guard(live);
  const body = (tx: Transaction, id: string) =>
    writeAfter(id === 'b' ? guardEnded : guardLive, scene, id)(tx);
  await scene.stage.run(scene.shop.transactAllSettled([...'abc'], body, { key: String }));
  expect([...'abc'].map((id) => scene.stage.storedValue(id))).toEqual(['1', undefined, '1']);
});
