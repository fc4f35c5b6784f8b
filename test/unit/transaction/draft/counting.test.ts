import { expect, test } from 'vitest';
import { type Changes, ExactNumber, type Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { keyOf, TransactionStage } from '../../../support/features/transactions.ts';

const KEY = { id: 'a' };

test('add counts exactly from 0, without a read', async () => {
  const stage = new TransactionStage();
  for (const value of [0.1, 0.2, 10n ** 20n, new ExactNumber('1e-10'), undefined]) {
    await stage
      .client()
      .transact((tx) => tx.update('items', KEY, { add: { value }, mustExist: false }));
  }
  expect(stage.storedValue('a')).toBe('100000000000000000000.3000000001');
  expect(stage.capacity.bill().readUnits).toBe(0);
});

test.each<[Changes[], number | undefined]>([
  [[{ add: { value: 0.1 } }, { add: { value: 0.2 } }], 5.3],
  [[{ add: { value: 1e-7 } }], 5.0000001],
  [[{ set: { value: 1 }, add: { value: 2 } }], 3],
  [[{ add: { value: 2 } }, { set: { value: 1 } }], 1],
  [[{ remove: ['value'] }, { add: { value: 2 } }], 2],
  [[{ remove: ['value'], add: { value: 2 } }], undefined],
])('%j turns 5 into %s, for a later get and in the table', async (updates, expected) => {
  const stage = new TransactionStage();
  stage.write({ ...keyOf('a'), value: { N: '5' } });
  const { value } = await stage.client().transact((tx) => {
    for (const changes of updates) tx.update('items', KEY, changes);
    return tx.get('items', KEY);
  });
  expect([value?.value, stage.storedValue('a')]).toEqual([expected, expected?.toString()]);
});

test.each([
  { value: '1' },
  { value: Number.NaN },
  { value: new Set([1]) },
  { id: 1 },
  { _v: 1 },
  { text: 1 },
  5,
])('add refuses %o', async (add) => {
  const stage = new TransactionStage();
  stage.write({ ...keyOf('a'), text: { S: 'text' } });
  const call = stage.client().transact((tx) => tx.update('items', KEY, { add } as never));
  await expect(call).rejects.toMatchObject({ code: 'invalid-argument' });
});

function setByExpression(tx: Transaction, value: unknown) {
  const expressions = {
    UpdateExpression: 'SET #v = :v',
    ExpressionAttributeNames: { '#v': 'value' },
    ExpressionAttributeValues: { ':v': value },
  };
  tx.add({ Update: { TableName: 'items', Key: KEY, ...expressions } });
}

const LONG = '103.3000000000000003';
type Account = { value: number; nested: { list: [number] } };

function writeAfterRead(write: (tx: Transaction, account: Account) => void) {
  const stage = new TransactionStage();
  stage.write({
    ...keyOf('a'),
    value: { N: LONG },
    plain: { N: '1' },
    nested: { M: { list: { L: [{ N: LONG }] } } },
  });
  return stage.client().transact(async (tx) => write(tx, (await tx.get('items', KEY)) as Account));
}

test('a sum with an exact number throws, instead of appending digits', async () => {
  const deposit = writeAfterRead((tx, { value }) =>
    tx.update('items', KEY, { set: { value: Math.round(value + 50) } }),
  );
  await expect(deposit).rejects.toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining('Number()'),
  });
});

guarantee(
  'an update creates no item, and needs no read',
  { without: ['must-exist-unchecked', 'update-creates-by-default'] },
  async (library) => {
    const stage = new TransactionStage(library);
    stage.write(keyOf('a'));
    const count = (tx: Transaction, id: string) =>
      tx.update('items', { id }, { add: { value: 1 } });
    await stage.client().transact((tx) => count(tx, 'a'));
    expect([stage.storedValue('a'), stage.capacity.bill().readUnits]).toEqual(['1', 0]);
    const results = await stage.run(
      stage.client().transactAllSettled(['gone', 'a'], count, { key: (id) => `count/${id}` }),
    );
    expect(stage.storedValue('a')).toBe('2');
    return results[0]?.status === 'rejected' ? results[0].reason.code === 'check-failed' : false;
  },
);

const deposit = (tx: Transaction) => tx.update('items', KEY, { add: { value: 2 } });
const Delete = { TableName: 'items', Key: KEY };

test.each<[string, (tx: Transaction) => unknown]>([
  ['alone', () => {}],
  ['after the read of another item', (tx) => tx.get('items', { id: 'payer' })],
  ['before a read', (tx) => [deposit(tx), tx.get('items', KEY)][1]],
  ['before a delete', (tx) => [deposit(tx), tx.delete('items', KEY)]],
])('a deposit to a missing account takes no money, %s', async (_, before) => {
  const stage = new TransactionStage();
  stage.write({ ...keyOf('payer'), value: { N: '5' } });
  const transfer = stage.client().transact(async (tx) => {
    await before(tx);
    tx.update('items', { id: 'payer' }, { add: { value: -2 } });
    deposit(tx);
  });
  await expect(stage.run(transfer)).rejects.toMatchObject({
    code: 'check-failed',
    key: KEY,
    message: expect.stringContaining('pass `mustExist: false`'),
  });
  expect(stage.tables.itemsOf('items')).toEqual([{ ...keyOf('payer'), value: { N: '5' } }]);
});

test.each<[string, (tx: Transaction) => unknown]>([
  ['get', (tx) => tx.get('items', KEY)],
  ['getAll', (tx) => tx.getAll([['items', KEY]])],
  ['check', (tx) => tx.check('items', KEY, (item) => item === undefined)],
  [
    'a check that is not awaited',
    (tx) => [tx.check('items', KEY, (item) => !item), tx.update('items', KEY, {})],
  ],
  ['put', (tx) => tx.put('items', KEY)],
  ['insert', (tx) => tx.insert('items', KEY)],
  ['delete', (tx) => tx.delete('items', KEY)],
  ['an added Delete', (tx) => tx.add({ Delete })],
  ['an update that creates it', (tx) => tx.update('items', KEY, { mustExist: false })],
])('an update creates its item after %s', async (_, before) => {
  const stage = new TransactionStage();
  const call = stage.client().transact(async (tx) => {
    await before(tx);
    deposit(tx);
  });
  await stage.run(call);
  expect(stage.storedValue('a')).toBe('2');
});

guarantee(
  "an update doesn't create an item that only another input of a group commit has read or deleted",
  { without: 'update-trusts-another-input' },
  async (library) => {
    const stage = new TransactionStage(library);
    const read = (tx: Transaction) => tx.get('items', KEY);
    const remove = (tx: Transaction) => tx.delete('items', KEY);
    for (const first of [read, remove]) {
      const call = stage
        .client()
        .transactAllSettled([first, deposit], (tx, body): unknown => body(tx), {
          key: (body) => `${first.name}/${body.name}`,
        });
      expect((await stage.run(call))[0]?.status).toBe('fulfilled');
      if (stage.storedValue('a') !== undefined) return false;
    }
    return true;
  },
);

test('an added update keeps a version on an item that it has read', async () => {
  const stage = new TransactionStage();
  const shop = stage.client();
  await shop.transact((tx) => tx.put('items', KEY));
  stage.capacity.reset();
  for (const value of [1, 2])
    await shop.transact((tx) => tx.get('items', KEY).then(() => setByExpression(tx, value)));
  expect(stage.capacity.bill().writeUnits).toBe(8);
});

test.each(['read', 'unread', 'missing', 'compared before'])(
  'an added update gives no version to an item that is %s',
  async (state) => {
    const stage = new TransactionStage();
    const shop = stage.client();
    if (state !== 'missing') stage.write(keyOf('a'));
    if (state === 'compared before')
      await shop.transact((tx) => tx.get('items', KEY), { key: 'k' });
    await shop.transact(async (tx) => {
      if (state !== 'unread') await tx.get('items', KEY);
      setByExpression(tx, 1);
    });
    expect(stage.tables.itemsOf('items')).toEqual([{ ...keyOf('a'), value: { N: '1' } }]);
  },
);

test('exact numbers compare as numbers, and keep their digits as text', () => {
  const [balance, due] = [new ExactNumber('9.30000000000000004'), new ExactNumber(LONG)];
  expect([balance >= due, `${due}`]).toEqual([false, LONG]);
});
