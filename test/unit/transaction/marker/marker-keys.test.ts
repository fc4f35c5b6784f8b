import { describe, expect, test } from 'vitest';
import { DAY_MS } from '../../../../lib/core/util/durations.ts';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { type TransactOptions, transactions } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { endingOf } from '../../../support/features/transactions.ts';
import { increment, open } from '../shop.ts';

describe('a key that lacks its id', () => {
  const key = 'refund/undefined';

  guarantee('is never replayed', { without: 'transaction-replays-any-key' }, async (library) => {
    const { shop, end } = open(library);
    const refund = (customer: string) => end(shop.transact(() => customer, { key }));
    expect(await refund('ada')).toMatchObject({ value: 'ada', isReplay: false });
    return (await refund('bob')) === 'key-ambiguous';
  });

  guarantee(
    'is not replayed for the same fingerprint either',
    { without: 'fingerprint-replaces-the-id' },
    async (library) => {
      const { shop, end } = open(library);
      const sell = () => end(shop.transact(increment, { key, fingerprint: 'tea' }));
      expect(await sell()).toMatchObject({ isReplay: false });
      return (await sell()) === 'key-ambiguous';
    },
  );

  test('can be looked up, and is kept by a call with a fingerprint if it ends in null', async () => {
    const key = 'report/null';
    const { stage, shop, end } = open();
    await end(shop.transact(increment, { key }));
    await expect(stage.run(shop.transact(increment, { key }))).rejects.toThrow('`fingerprint`');
    const replay = { value: 2, isReplay: true };
    expect(await end(shop.outcome(key))).toMatchObject(replay);
    expect(await end(shop.transact(increment, { key, fingerprint: 'ada' }))).toMatchObject(replay);
  });

  test.each([{}, { fingerprint: () => 'tea' }])(
    'fails all inputs of a group commit but the first, with %o',
    async (options) => {
      const { shop, end } = open();
      const refused = { reason: { code: 'key-ambiguous' } };
      const results = await end(
        shop.transactAllSettled([1, 2, 3], increment, { key: () => key, ...options }),
      );
      expect(results).toMatchObject([{ value: { value: 2 } }, refused, refused]);
    },
  );
});

describe('a key in two Lambda functions', () => {
  const id = '0f8fad5b-d9cb-469f-a165-70867728950e';

  function setUp({ isWrapped = true } = {}) {
    const table = new VirtualTable();
    /** Each call starts an environment of its own. Returns the name of the function that committed. */
    const call = (name: string, options: TransactOptions) => {
      const deployed = table.function(name, ({ holdfast }) => {
        const shop = transactions(holdfast, { tables: {} });
        const handler = async () => (await shop.transact(() => name, options)).value;
        return isWrapped ? holdfast.handler(handler) : handler;
      });
      return table.clock.run(endingOf(deployed.invoke({})));
    };
    return { table, call };
  }

  test.each<[TransactOptions, boolean]>([
    [{ key: id }, true],
    [{ key: id }, false],
    [{ key: id, fingerprint: 'the same event' }, true],
    [{ key: id, keepMs: 0 }, true],
  ])('belongs to the first for a day, if it is only an id: %j', async (options, isWrapped) => {
    const { table, call } = setUp({ isWrapped });
    expect(await call('ship', options)).toBe('ship');
    await table.clock.advance(DAY_MS - 60_000);
    expect([await call('ship', options), await call('mail', options)]).toEqual([
      'ship',
      'key-ambiguous',
    ]);
    await table.clock.advance(120_000);
    expect(await call('mail', options)).toBe('ship');
  });

  test('is shared if it names its operation, and with a service', async () => {
    const { table, call } = setUp();
    for (const key of [id, `ship/${id}`]) await call('ship', { key });
    expect(await call('mail', { key: `ship/${id}` })).toBe('ship');
    const service = transactions(table.process('service').holdfast, { tables: {} });
    const replay = await table.clock.run(service.transact(() => 'service', { key: id }));
    expect(replay.value).toBe('ship');
  });
});

test.each(['key', 'fingerprint'])(
  '%s is refused if it is named, but undefined',
  async (argument) => {
    const { stage, shop } = open();
    const unset = { [argument]: undefined };
    const refusal = { code: 'invalid-argument', argument };
    await expect(shop.transact(increment, { key: 'k', ...unset })).rejects.toMatchObject(refusal);
    const group = shop.transactAllSettled([1], increment, { key: String, ...unset });
    await expect(group).rejects.toMatchObject(refusal);
    expect(stage.ledger.bill().requests).toBe(0);
  },
);
