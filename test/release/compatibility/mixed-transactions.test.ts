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
  ] as const)('%s', async (_, bug, isRemembered) => {
    const today = await loadLibrary(bug);
    const stage = new Stage(today, tables);
    const bank = today.transactions(stage.process('new').holdfast, { tables });
    await stage.run(bank.transact(credit, { key, keepMs: 30 * DAY_MS }));
    // The second visit shows that the first has not shortened the key's life.
    for (const label of ['first', 'second']) {
      await stage.advance(15 * DAY_MS);
      const { holdfast } = stage.process(label, { library: earlier });
      const old = earlier.transactions(holdfast, { tables });
      expect((await stage.run(old.outcome(key))) !== undefined).toBe(isRemembered);
      const repeated = await stage.run(old.transact(credit, { key, keepMs: DAY_MS }));
      expect(repeated).toMatchObject({ value: 'credited', isReplay: isRemembered });
    }
  });
});

describe.each([
  ['today', 'the latest release'],
  ['the latest release', 'today'],
])('a key that is only an id, from a function of %s', (writer, reader) => {
  const id = '0f8fad5b-d9cb-469f-a165-70867728950e';
  const earlier: Library = load(RELEASED, '', '/transaction');

  test(`is replayed by ${reader}, with its result and its fingerprint`, async () => {
    const today = await loadLibrary();
    const stage = new Stage(today, tables);
    const call = (release: string, body: () => unknown, fingerprint: number) => {
      const library = release === 'today' ? today : earlier;
      const { holdfast } = stage.process(release, { library });
      const bank = library.transactions(holdfast, { tables });
      const handler = holdfast.handler(() => bank.transact(body, { key: id, fingerprint }));
      const context = { functionName: 'credit', getRemainingTimeInMillis: () => 30_000 };
      return stage.run(handler(undefined, context));
    };
    const value = { at: new Date(0), accounts: new Set(['ada']) };
    await call(writer, () => value, 10);
    expect(await call(reader, () => 'again', 10)).toMatchObject({ value, isReplay: true });
    await expect(call(reader, () => 'again', 99)).rejects.toMatchObject({
      code: 'fingerprint-mismatch',
    });
  });
});
