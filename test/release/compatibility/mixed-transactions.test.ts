import { describe, expect, test } from 'vitest';
import type { Transaction } from '../../../lib/transaction/index.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load, RELEASED } from './releases.ts';

const DAY_MS = 86_400_000;
const tables = { accounts: ['id'] };
const key = 'payment';

function credit(tx: Transaction) {
  tx.put('accounts', { id: 'ada', balance: 10 });
  return 'credited';
}

describe('a key with keepMs, in a process of the latest release', () => {
  const earlier: Library = load(RELEASED, '', '/transaction');

  test.each([
    ['is honored', undefined, true],
    ['is forgotten without the protection', 'key-lasts-a-day', false],
  ] as const)('%s', async (_, bug, isKept) => {
    const today = await loadLibrary(bug);
    const stage = new Stage(today, tables);
    const bank = today.transactions(stage.process('new').holdfast, { tables });
    await stage.run(bank.transact(credit, { key, keepMs: 30 * DAY_MS }));
    // The second visit shows that the first has not shortened the key's life.
    for (const label of ['first', 'second']) {
      await stage.advance(15 * DAY_MS);
      const { holdfast } = stage.process(label, { library: earlier });
      const old = earlier.transactions(holdfast, { tables });
      expect((await stage.run(old.outcome(key))) !== undefined).toBe(isKept);
      const repeated = await stage.run(old.transact(credit, { key }));
      expect(repeated).toMatchObject({ value: 'credited', isReplay: isKept });
    }
  });
});
