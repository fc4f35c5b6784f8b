import { AsyncResource } from 'node:async_hooks';
import { expect, test } from 'vitest';
import {
  type Transaction,
  type Transactions,
  transactions,
} from '../../../lib/transaction/index.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

const tables = { accounts: ['id'] } as const;
const debit = (tx: Transaction) => tx.update('accounts', { id: 'a' }, { add: { credit: -3 } });

/** Returns the message of a transaction whose item changes while its function awaits a helper. */
async function conflictWith(prepareHelper: (shop: Transactions) => () => Promise<unknown>) {
  captureWarnings();
  const stage = new Stage(undefined, tables);
  const shop = transactions(stage.process('a').holdfast, { tables });
  const helper = prepareHelper(shop);
  const body = async (tx: Transaction) => {
    await tx.get('accounts', { id: 'a' });
    await helper();
  };
  return stage.run(shop.transact(body, { maxAttempts: 1 })).catch((error) => error.message);
}

test.each<[string, Parameters<typeof conflictWith>[0]]>([
  ['transact', (shop) => () => shop.transact(debit)],
  ['transactAllSettled', (shop) => () => shop.transactAllSettled(['a'], debit, { key: String })],
])('a conflict with a nested %s advises `tx`, and no more attempts', async (_, helper) => {
  const message = await conflictWith(helper);
  expect(message).toContain('pass `tx` on');
  expect(message).not.toContain('maxAttempts');
});

test('a conflict with another caller of the process advises more attempts', async () => {
  const message = await conflictWith((shop) => AsyncResource.bind(() => shop.transact(debit)));
  expect(message).toContain('maxAttempts');
});
