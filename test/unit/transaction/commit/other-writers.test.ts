import { describe, expect, test } from 'vitest';
import { versionRemovers } from '../../../../lib/core/hold/fence.ts';
import { decodeItem, encodeItem } from '../../../../lib/core/table/codec.ts';
import type { Hold } from '../../../../lib/index.ts';
import type { Interceptor } from '../../../../lib/testing/index.ts';
import type { PlainItem, Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import {
  endingOf,
  interrupted,
  keyOf,
  statementsOf,
  TransactionStage,
} from '../../../support/features/transactions.ts';
import { allowWarning, captureWarnings } from '../../../support/stage/warnings.ts';

const key = { id: 'a' };
const storedIn = ({ engine }: TransactionStage) =>
  engine.tables.peek({ table: 'items', key: keyOf('a') });

/** Adds 10 to an attribute, as code that knows nothing of transactions. */
async function addTen(stage: TransactionStage, name: string, hold?: Hold, attribute = 'fence') {
  const plain = {
    TableName: 'items',
    Key: keyOf('a'),
    UpdateExpression: 'ADD #name :ten',
    ConditionExpression: 'attribute_exists(id)',
    ExpressionAttributeNames: { '#name': name },
    ExpressionAttributeValues: { ':ten': { N: '10' } },
  };
  const input = hold?.fence(plain, { attribute }) ?? plain;
  const { kind } = await stage.engine.write({
    kind: 'update',
    table: 'items',
    key: input.Key,
    update: input.UpdateExpression,
    condition: input.ConditionExpression,
    names: input.ExpressionAttributeNames,
    values: input.ExpressionAttributeValues,
  });
  return kind;
}

/**
 * Reads the item, lets `between` happen, and puts the item back with changes. `by` gets a copy, so
 * the commit doesn't know what it has looked for.
 */
async function change(
  stage: TransactionStage,
  between: () => unknown,
  by: (item: PlainItem) => PlainItem,
) {
  const body = interrupted(between, async (tx, pause) => {
    const item = { ...(await tx.get('items', key)) };
    await pause();
    tx.put('items', { ...item, ...by(item) });
  });
  await stage.clock.run(stage.client().transact(body));
  return decodeItem(storedIn(stage) ?? {});
}

async function given(stage: TransactionStage, item: PlainItem = {}): Promise<TransactionStage> {
  await stage.client().transact((tx) => tx.put('items', { ...key, ...item }));
  return stage;
}

async function twoHolders(stage: TransactionStage): Promise<readonly [stale: Hold, current: Hold]> {
  const lock = stage.holdfast().lock('a');
  const stale = await lock.acquire();
  await stale.release();
  return [stale, await lock.acquire()];
}

const increment = ({ value = 0 }: PlainItem) => ({ value: Number(value) + 1 });
const WIDE = Object.fromEntries(Array.from({ length: 500 }, (_, index) => [`n${index}`, 0]));

describe.each<[string, PlainItem]>([
  ['that was read', { value: 0 }],
  ['that was absent', {}],
  ['among more than a condition can name', { ...WIDE, value: 0 }],
  ['of a large item', { text: 'x'.repeat(390_000), value: 0 }],
])('a foreign update of an attribute %s', (_, item) => {
  guarantee('is not lost', { without: 'transaction-values-not-compared' }, async (library) => {
    if ('n499' in item) allowWarning('HOLDFAST_VALUES_NOT_COMPARED');
    const stage = await given(new TransactionStage(library), item);
    return (await change(stage, () => addTen(stage, 'value'), increment)).value === 11;
  });
});

test.each(['added', 'n499'])('a put leaves a foreign update of %s alone', async (name) => {
  allowWarning('HOLDFAST_VALUES_NOT_COMPARED');
  const stage = await given(new TransactionStage(), WIDE);
  expect(await change(stage, () => addTen(stage, name), increment)).toMatchObject({
    value: 1,
    [name]: 10,
  });
});

test('the values that were read never make a transaction too large', async () => {
  allowWarning('HOLDFAST_VALUES_NOT_COMPARED');
  const stage = new TransactionStage();
  const ids = [...'abcdefgh'];
  for (const id of ids) stage.write(encodeItem({ id, text: 'x'.repeat(390_000) }));
  await stage.client().transact(async (tx) => {
    await tx.getAll(ids.map((id) => ['items', { id }]));
    for (const id of ids) tx.put('items', { id, text: 'y'.repeat(390_000), value: 1 });
  });
  expect(stage.storedValue('h')).toBe('1');
});

guarantee(
  'a commit above 4 MB still compares its small values, and as many large ones as fit',
  { without: { 'large-commit-compares-nothing': 'countsBoth' } },
  async (library) => {
    allowWarning('HOLDFAST_VALUES_NOT_COMPARED');
    const stage = new TransactionStage(library);
    const ids = [...'abcdefgh'];
    for (const id of ids)
      stage.write(encodeItem({ id, text: 'x'.repeat(300_000), value: 0, _v: 'an older version' }));
    let comparedTexts = 0;
    const shop = stage.client((call, serve) => {
      const compared = statementsOf(call).flatMap(({ values = {} }) => Object.values(values));
      comparedTexts = compared.filter((each) => 'S' in each && each.S.startsWith('xxx')).length;
      return serve();
    });
    const rewrite = interrupted(
      () => addTen(stage, 'value'),
      async (tx, pause) => {
        const items = await tx.getAll(ids.map((id) => ['items', { id }]));
        await pause();
        for (const item of items)
          tx.put('items', { ...item, ...increment(item ?? {}), text: 'y'.repeat(300_000) });
      },
    );
    await stage.run(shop.transact(rewrite));
    return { countsBoth: stage.storedValue('a') === '11', dropsOnlyThree: comparedTexts === 5 };
  },
);

test('an emulator that cannot compare lists still commits', async () => {
  const stage = await given(new TransactionStage(), { list: [1] });
  const network: Interceptor = async (call, serve) => {
    const [first] = statementsOf(call);
    if (!Object.values(first?.values ?? {}).some((value) => 'L' in value)) return serve();
    return { kind: 'cancelled', reasons: [{ kind: 'refused', item: storedIn(stage) }] };
  };
  const body = async (tx: Transaction) =>
    tx.put('items', { ...(await tx.get('items', key)), value: 1 });
  await stage.client(network).transact(body, { maxAttempts: 1 });
  expect(stage.storedValue('a')).toBe('1');
});

test('one attempt is enough for an item without a version', async () => {
  const stage = new TransactionStage();
  stage.write(keyOf('a'));
  const once = (body: (tx: Transaction) => unknown) =>
    endingOf(stage.client().transact(body, { maxAttempts: 1 }));
  expect(await once((tx) => tx.insert('items', key))).toBe('check-failed');
  await once(async (tx) => tx.put('items', { ...(await tx.get('items', key)), value: 1 }));
  expect(stage.storedValue('a')).toBe('1');
});

guarantee(
  'a transaction notices an attribute that a fenced write adds',
  { without: 'transaction-misses-fenced-write' },
  async (library) => {
    const stage = await given(new TransactionStage(library));
    const [, hold] = await twoHolders(stage);
    await addTen(stage, 'value', hold);
    const copy = ({ bonus = 0 }: PlainItem) => ({ value: bonus });
    return (await change(stage, () => addTen(stage, 'bonus', hold), copy)).value === 10;
  },
);

test('"delete unless paid" notices the fenced write of a process without transactions', async () => {
  const stage = await given(new TransactionStage());
  const [, hold] = await twoHolders(stage);
  // The first fenced write stores the token, so the second one only adds an attribute.
  await addTen(stage, 'value', hold);
  await stage.client().transact((tx) => tx.update('items', key, { set: { value: 1 } }));
  const pay = async () => {
    // The processes of a stage share their declarations. A real worker starts without any.
    versionRemovers.delete('items');
    expect(await addTen(stage, 'paid', hold)).toBe('applied');
  };
  const deleteUnlessPaid = interrupted(pay, async (tx, pause) => {
    const item = await tx.get('items', key);
    await pause();
    if (!item?.paid) tx.delete('items', key);
  });
  await stage.clock.run(stage.client().transact(deleteUnlessPaid));
  expect(storedIn(stage)?.paid).toEqual({ N: '10' });
});

describe.each<[string, (tx: Transaction, stale: Hold) => unknown]>([
  ['a put', (tx) => tx.put('items', key)],
  ['a read and a put', (tx) => tx.get('items', key).then(() => tx.put('items', key))],
  ['an added Put', (tx) => tx.add({ Put: { TableName: 'items', Item: key } })],
  ['an old copy', (tx, { token }) => tx.update('items', key, { set: { fence: token } })],
])('after %s in a transaction', (_, write) => {
  guarantee(
    'a stale holder is still refused',
    { without: 'transaction-erases-fence' },
    async (library) => {
      const stage = await given(new TransactionStage(library));
      const [stale, current] = await twoHolders(stage);
      await addTen(stage, 'value', current);
      await stage.client().transact((tx) => write(tx, stale), { maxAttempts: 1 });
      return (await addTen(stage, 'value', stale)) === 'refused';
    },
  );
});

test('a put keeps fences in other attributes, but no data that is called fence', async () => {
  const warnings = captureWarnings();
  const stage = new TransactionStage();
  const [, hold] = await twoHolders(stage);
  await given(stage, { declared: hold.token, fence: 12 });
  await addTen(stage, 'value', hold, 'undeclared');
  const shop = stage.library.transactions(stage.holdfast(), {
    tables: { items: ['id'] },
    fenceAttributes: ['declared'],
  });
  await shop.transact((tx) => tx.put('items', key));
  expect(await shop.read([['items', key]])).toEqual([
    { ...key, declared: hold.token, undeclared: hold.token },
  ]);
  expect(warnings).toEqual([expect.stringContaining("fenceAttributes: ['undeclared']")]);
});

test('a fence drops a copied version, and leaves one that the caller maintains', async () => {
  const stage = await given(new TransactionStage());
  const [, hold] = await twoHolders(stage);
  expect(hold.fence({ TableName: 'items', Item: storedIn(stage) }).Item).not.toHaveProperty('_v');
  expect(hold.fence({ TableName: 'items', Item: { ...key, _v: 2 } }).Item).toHaveProperty('_v', 2);
  const own = {
    TableName: 'items',
    UpdateExpression: 'SET #v=:v',
    ExpressionAttributeNames: { '#v': '_v' },
  };
  expect(hold.fence(own).UpdateExpression).not.toContain('REMOVE');
});

test.each([3, '1.2.0'])('a fenced update is refused rather than erase %j in `_v`', async (_v) => {
  const stage = await given(new TransactionStage());
  const [, hold] = await twoHolders(stage);
  expect(await addTen(stage, 'value', hold)).toBe('applied');
  stage.write(encodeItem({ ...key, _v }));
  expect(await addTen(stage, 'value', hold)).toBe('refused');
  expect(decodeItem(storedIn(stage) ?? {})).toEqual({ ...key, _v });
  const forDocuments = hold.fence({ TableName: 'items', Key: key, UpdateExpression: 'SET a = b' });
  expect(Object.values(forDocuments.ExpressionAttributeValues)).toEqual(['S', 16, 36, hold.token]);
});

test('a fence leaves `_v` alone in a table that transactions do not use', async () => {
  const [, hold] = await twoHolders(await given(new TransactionStage()));
  const Item = { ...key, _v: '2026-01-01T10:00' };
  expect(hold.fence({ TableName: 'other', Item }).Item).toEqual({ ...Item, fence: hold.token });
  const update = hold.fence({ TableName: 'other', Key: key, UpdateExpression: 'SET a = b' });
  expect(Object.values(update.ExpressionAttributeNames)).toEqual(['fence']);
});

test('a transaction notices a new fence, even if the version stays', async () => {
  const stage = await given(new TransactionStage());
  const [, { token }] = await twoHolders(stage);
  const fill = () => stage.write({ ...storedIn(stage), ...encodeItem({ fence: token, value: 1 }) });
  const deleteIfEmpty = interrupted(fill, async (tx, pause) => {
    const item = await tx.get('items', key);
    await pause();
    if (item?.value === undefined) tx.delete('items', key);
  });
  await stage.clock.run(stage.client().transact(deleteIfEmpty));
  expect(stage.storedValue('a')).toBe('1');
});

test.each([(item: PlainItem) => item, (item: PlainItem) => ({ ...item })])(
  'absent names push no value that was read out of the condition (%#)',
  async (view) => {
    allowWarning('HOLDFAST_VALUES_NOT_COMPARED');
    const stage = await given(new TransactionStage(), {
      ...Object.fromEntries(Object.entries(WIDE).slice(0, 120)),
      value: 0,
    });
    const look = interrupted(
      () => addTen(stage, 'value'),
      async (tx, pause) => {
        const item = (await tx.get('items', key)) ?? {};
        for (let index = 0; index < 32; index += 1) expect(item[`extra${index}`]).toBeUndefined();
        await pause();
        tx.put('items', { id: 'b', value: view(item).value });
      },
    );
    await stage.run(stage.client().transact(look));
    expect(stage.storedValue('b')).toBe('10');
  },
);

test('the denial of a first version names its cause', async () => {
  const stage = new TransactionStage();
  stage.write(keyOf('a'));
  const failure = { reason: 'access-denied', retryable: false, message: 'denied' } as const;
  const shop = stage.client(async (call, serve) =>
    statementsOf(call).some(({ kind }) => kind === 'update')
      ? { kind: 'failed', failure }
      : serve(),
  );
  const copy = async (tx: Transaction) =>
    tx.put('items', { ...(await tx.get('items', key)), id: 'b' });
  await expect(stage.run(shop.transact(copy))).rejects.toThrow(
    'because the callback copies the item',
  );
});
