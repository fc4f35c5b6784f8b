import { mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import {
  type Attribute,
  type Attributes,
  attributesBytes,
} from '../../../../lib/core/table/attribute.ts';
import type { Message } from '../../../../lib/local/engine/dynalite.ts';
import { LocalEngine } from '../../../../lib/local/engine/local-engine.ts';
import { decodeItem, encodeItem } from '../../../../lib/local/engine/wire.ts';
import { MemoryTables } from '../../../../lib/testing/emulator/tables.ts';

const TableName = 'items';
const key = { pk: { S: 'a' }, sk: { S: 'b' } };
const S = (text: string) => ({ S: text });
const N = (number: number | string) => ({ N: `${number}` });
const L = (...members: Attribute[]) => ({ L: members });
const nest = (maps: number): Attribute => (maps === 0 ? N(1) : { M: { a: nest(maps - 1) } });
const times = <Each>(length: number, make: (at: number) => Each) =>
  Array.from({ length }, (_, at) => make(at));
const schema = (...names: string[]) =>
  names.map((AttributeName, at) => ({ AttributeName, KeyType: at === 0 ? 'HASH' : 'RANGE' }));

let engine: LocalEngine;
const send = (operation: string, input: Message) =>
  engine.respond(operation, structuredClone({ TableName, ...input }));
const put = (item: Attributes, more?: Message) =>
  send('PutItem', { Item: encodeItem({ ...key, ...item }), ...more });

beforeEach(async () => {
  engine = await LocalEngine.open();
  const Projection = { ProjectionType: 'KEYS_ONLY' };
  await send('CreateTable', {
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: schema('pk', 'sk'),
    AttributeDefinitions: ['pk', 'sk', 'tag', 'tier'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    GlobalSecondaryIndexes: [{ IndexName: 'byTag', KeySchema: schema('tag'), Projection }],
    LocalSecondaryIndexes: [{ IndexName: 'byTier', KeySchema: schema('pk', 'tier'), Projection }],
  });
});
afterEach(() => engine.close());

interface Case {
  readonly item?: Attributes;
  readonly key?: Attributes;
  readonly update?: string;
  readonly condition?: string;
  readonly names?: Record<string, string>;
  readonly values?: Attributes;
}

/** Each returns the attributes after an update, or why it was refused. */
const ENGINES = {
  async memory({ item, update = 'REMOVE nothing', ...rest }: Case) {
    const tables = new MemoryTables({ tables: { items: ['pk', 'sk'] } });
    tables.write({ kind: 'put', table: TableName, item: { ...key, ...item } });
    const statement = { table: TableName, key, update, showsItem: true, ...rest } as const;
    const result = tables.write({ kind: 'update', ...statement });
    if (result.kind === 'failed') return result.failure.message;
    return result.kind === 'applied' ? result.item : 'ConditionalCheckFailedException';
  },
  async 'the embedded table'(each: Case) {
    await put(each.item ?? {});
    return send('UpdateItem', {
      Key: each.key ?? key,
      UpdateExpression: each.update ?? 'REMOVE nothing',
      ConditionExpression: each.condition,
      ExpressionAttributeNames: each.names,
      ExpressionAttributeValues: each.values && encodeItem(each.values),
      ReturnValues: 'ALL_NEW',
    }).then(
      ({ Attributes }) => decodeItem(Attributes as Attributes),
      ({ body }) => `${body.__type.split('#')[1]}: ${body.message}`,
    );
  },
};

const set = (value: Attribute, update = 'SET a = :v') => ({ update, values: { ':v': value } });
const when = (condition: string, value: Attribute = N(1)) => ({
  condition,
  values: { ':v': value },
});
const named = (name: string) => ({ update: `REMOVE ${name}`, names: { [name]: 'a' } });
const FILLING = 400 * 1_024 - attributesBytes({ ...key, a: S('') });
const text = (bytes: number) => S('漢'.repeat(Math.floor(bytes / 3)) + 'x'.repeat(bytes % 3));

/** The largest request that DynamoDB takes, and the error for one more. */
const LIMITS: Record<string, [build: (count: number) => Case, max: number, error: string]> = {
  'bytes of an item': [(bytes) => set(text(bytes)), FILLING, 'Item size'],
  'bytes of a partition key': [(bytes) => ({ key: { ...key, pk: text(bytes) } }), 2_048, 'hashkey'],
  'bytes of a sort key': [(bytes) => ({ key: { ...key, sk: text(bytes) } }), 1_024, 'range keys'],
  'bytes of an expression': [(bytes) => ({ update: 'REMOVE a'.padEnd(bytes) }), 4_096, 'size'],
  'bytes of a placeholder': [(bytes) => named('#'.padEnd(bytes, 'a')), 255, 'too long'],
  'bytes of a name': [(bytes) => set({ M: { [text(bytes).S]: N(1) } }), 65_535, 'too large'],
  'levels of a value': [(levels) => set(nest(levels - 1)), 32, 'Nesting'],
  'levels after an update': [
    (levels) => ({ item: { a: nest(2) }, ...set(nest(levels - 3), 'SET a.a.a = :v') }),
    32,
    'Nesting',
  ],
  'digits of a sum': [
    (digits) => ({ item: { a: N(1) }, ...set(N(`1e${digits - 1}`), 'ADD a :v') }),
    38,
    '38 significant',
  ],
  'operands of IN': [(count) => when(`NOT a IN (${times(count, () => ':v')})`), 100, 'operands'],
  'operators of an update': [
    (count) => set(N(1), `SET ${times(count, (at) => `a${at}=:v+:v`)}`),
    300,
    'operators',
  ],
  'tests of a condition': [
    (count) => when(times(count, () => 'a<>:v').join(' OR ')),
    150,
    'operators',
  ],
};

const INVALID: Record<string, [Case, string]> = {
  'a bare name that starts with _': [set(N(1), 'SET _v = :v'), 'Syntax'],
  'an empty name': [set({ M: { '': N(1) } }), 'Empty attribute name'],
  'a placeholder for an empty name': [{ update: 'REMOVE #a', names: { '#a': '' } }, 'Empty'],
  'a blank update': [{ update: ' ' }, 'Syntax'],
  'redundant parentheses': [when('((a = :v))'), 'redundant'],
  'thousands of parentheses': [when(`${'('.repeat(4_000)}a = :v`), 'Syntax'],
  'a huge list position': [set(N(1), 'SET a[99999999999] = :v'), 'List index'],
  'a number of 300,000 digits': [set(N(`1${'0'.repeat(300_000)}1`)), 'overflow'],
  'an order of maps': [when('a < :v', { M: {} }), 'operand type: M'],
  'a number as a prefix': [when('begins_with(a, :v)'), 'operand type: N'],
  'an unknown type': [when('attribute_type(a, :v)', S('X')), 'type name'],
  'a comparison with itself': [{ condition: 'a = a' }, 'distinct'],
  'an unknown function': [when('length(a) = :v'), 'Invalid function name'],
  'size() in an update': [{ update: 'SET a = size(b)' }, 'not allowed'],
  'reversed bounds': [
    { condition: 'a BETWEEN :b AND :a', values: { ':a': N(1), ':b': N(2) } },
    'upper bound',
  ],
  'an invalid action under a false condition': [
    { ...set(S('x'), 'ADD a :v'), condition: 'attribute_exists(a)' },
    'operator: ADD',
  ],
  'over 2 MB of values': [when('a <> :v', S('x'.repeat(2 * 1_024 * 1_024))), '2 MB'],
};

const [a, b, c] = [S('a'), S('b'), S('c')];
const RESULTS: Record<string, [Case, Attributes]> = {
  'removes by the old positions': [
    { item: { l: L(a, b, c) }, update: 'REMOVE l[0], l[1]' },
    { l: L(c) },
  ],
  'sets by the old positions': [
    { item: { l: L(a, b, c) }, ...set(a, 'REMOVE l[0] SET l[1] = :v') },
    { l: L(a, c) },
  ],
  'copies the old value': [
    { item: { n: N(1) }, ...set(N(1), 'SET earlier = n ADD n :v') },
    { n: N(2), earlier: N(1) },
  ],
  'copies a map into itself': [
    { item: { m: { M: {} } }, update: 'SET m.a = m' },
    { m: { M: { a: { M: {} } } } },
  ],
  'appends far beyond the end': [
    { item: { l: L(a) }, ...set(b, 'SET l[2000000000] = :v') },
    { l: L(a, b) },
  ],
  'takes operands in parentheses': [
    { ...set(N(1), 'SET a = (:v + (:v))'), condition: '(a) <> :v' },
    { a: N(2) },
  ],
  'takes a number with a plus sign': [set(N('+01.50')), { a: N('1.5') }],
  'keeps names that JavaScript has too': [
    {
      ...set(a, 'SET #a = :v, toString = if_not_exists(toString, :v)'),
      names: { '#a': '__proto__' },
    },
    { ['__proto__']: a, toString: a },
  ],
};

const bytes = (...values: number[]) => ({ B: Buffer.from(values) });
const CONDITIONS: [condition: string, stored: Attribute, given: Attribute, holds: boolean][] = [
  ['contains(a, :v)', L(nest(1)), nest(1), true],
  ['contains(a, :v)', L(S('')), S(''), true],
  ['a IN (:v)', L(nest(1), b), L(nest(1), b), true],
  ['a IN (:v)', L(a, b), L(b, a), false],
  ['a = :v', L({ SS: ['a', 'b'] }), L({ SS: ['b', 'a'] }), true],
  ['a > :v', S('😀'), S('\uFFFD'), true],
  ['begins_with(a, :v)', bytes(0xfe, 1), bytes(0xff), false],
  ['size(a) = :v', S(''), N(0), true],
];

describe.each(Object.entries(ENGINES))('%s', (_, run) => {
  test.each(Object.entries(LIMITS))('limits the %s', async (_, [build, max, error]) => {
    expect(typeof (await run(build(max)))).toBe('object');
    expect(await run(build(max + 1))).toMatch(new RegExp(`^ValidationException: .*${error}`));
  });

  test.each(Object.entries(INVALID))('refuses %s', async (_, [each, error]) => {
    expect(await run(each)).toMatch(new RegExp(`^ValidationException: .*${error}`));
  });

  test.each(Object.entries(RESULTS))('%s', async (_, [each, after]) => {
    expect(await run(each)).toEqual({ ...key, ...after });
  });

  test.each(CONDITIONS)('evaluates %s on %j with %j', async (condition, a, given, holds) => {
    const result = await run({ item: { a }, ...when(condition, given) });
    expect(`${result}`.startsWith('ConditionalCheckFailed')).toBe(!holds);
    expect(typeof result === 'object').toBe(holds);
  });
});

test.each([
  ['0', 1],
  ['15', 2],
  ['1.5', 3],
  ['-1500', 3],
  ['1e125', 2],
  ['0.00012', 3],
])('the number %s takes %i bytes', (number, size) => {
  expect(attributesBytes({ a: N(number) })).toBe(1 + size);
});

describe('the other operations of the embedded table', () => {
  const large = { ...key, a: text(600_000) };
  const ofPartition = {
    KeyConditionExpression: 'pk = :pk',
    ExpressionAttributeValues: { ':pk': key.pk },
  };
  const deletions = times(13, (at) => ({ DeleteRequest: { Key: { ...key, sk: S(`${at}`) } } }));
  const batchOf = (Item: Attributes) => ({ RequestItems: { items: [{ PutRequest: { Item } }] } });

  test.each<[string, Message, string]>([
    ['PutItem', { Item: large }, 'Item size'],
    ['BatchWriteItem', batchOf(large), 'Item size'],
    ['TransactWriteItems', { TransactItems: [{ Put: { TableName, Item: large } }] }, 'Item size'],
    ['BatchWriteItem', batchOf({ ...key, a: nest(32) }), 'Nesting'],
    ['BatchWriteItem', { RequestItems: { items: deletions, other: deletions } }, 'Too many'],
    ['BatchWriteItem', { RequestItems: { 'a b': deletions } }, 'tableName'],
    ['BatchGetItem', { RequestItems: { items: { Keys: [key, key] } } }, 'duplicates'],
    ['TransactGetItems', { TransactItems: [{ Put: { TableName, Item: key } }] }, 'only contain'],
    ['PutItem', { Item: { ...key, tag: S('') } }, 'empty string'],
    ['PutItem', { Item: { ...key, tier: text(1_025) } }, 'range keys'],
    ['PutItem', { Item: { ...key, a: { L: [null] } } }, 'null'],
    ['GetItem', { Key: key, ProjectionExpression: '_v' }, 'Syntax'],
    ['GetItem', { Key: key, ProjectionExpression: 'a, a.b' }, 'overlap'],
    ['Scan', { FilterExpression: 'attribute_exists(_v)' }, 'Syntax'],
    ['Scan', { Segment: 0 }, 'TotalSegments'],
    ['Scan', { Select: 'COUNT', ProjectionExpression: 'a' }, 'COUNT'],
    ['Scan', { IndexName: 'byTag', ProjectionExpression: 'a' }, 'does not project'],
    ['Query', { ...ofPartition, FilterExpression: 'attribute_exists(sk)' }, 'non-primary'],
    ['Query', { ...ofPartition, ExpressionAttributeValues: { ':pk': S('') } }, 'empty string'],
  ])('%s refuses request %#', async (operation, input, error) => {
    await expect(send(operation, input)).rejects.toMatchObject({
      body: {
        __type: expect.stringMatching(/#ValidationException$/),
        message: expect.stringContaining(error),
      },
    });
    expect(await send('Scan', {})).toMatchObject({ Count: 0 });
  });

  test('bills by bytes, and for the entries in indexes', async () => {
    const asked = { ReturnConsumedCapacity: 'INDEXES' };
    await put({ tag: a });
    expect((await put({ a: text(30_000), tag: b }, asked)).ConsumedCapacity).toEqual({
      TableName,
      CapacityUnits: 32,
      Table: { CapacityUnits: 30 },
      GlobalSecondaryIndexes: { byTag: { CapacityUnits: 2 } },
    });
    const read = await send('Query', { ...ofPartition, ...asked });
    expect(read.ConsumedCapacity).toMatchObject({ CapacityUnits: 4 });
  });

  test.each([
    ['Query', ofPartition],
    ['Scan', {}],
  ])(
    'bills a consistent %s in full, and refuses it on a global index',
    async (operation, range) => {
      await put({ tag: a, tier: a });
      const read = (more: Message) =>
        send(operation, { ...range, ReturnConsumedCapacity: 'TOTAL', ...more });
      const costs = (CapacityUnits: number) => ({ ConsumedCapacity: { CapacityUnits } });
      expect(await read({})).toMatchObject(costs(0.5));
      expect(await read({ ConsistentRead: true })).toMatchObject(costs(1));
      expect(await read({ ConsistentRead: true, IndexName: 'byTier' })).toMatchObject(costs(1));
      await expect(read({ ConsistentRead: true, IndexName: 'byTag' })).rejects.toThrow(
        'Consistent reads are not supported on global secondary indexes',
      );
    },
  );

  test('names the item collection of a write', async () => {
    const { ItemCollectionMetrics } = await put({}, { ReturnItemCollectionMetrics: 'SIZE' });
    expect(ItemCollectionMetrics).toMatchObject({ ItemCollectionKey: { pk: key.pk } });
  });

  test('returns the keys beyond 16 MB of a batch as unprocessed', async () => {
    const Keys = times(53, (at) => ({ ...key, sk: S(`${at}`) }));
    for (const each of Keys) await put({ ...each, a: S('x'.repeat(300 * 1_024)) });
    const wanted = { ProjectionExpression: 'sk' };
    const read = await send('BatchGetItem', { RequestItems: { items: { Keys, ...wanted } } });
    expect(read.UnprocessedKeys).toEqual({ items: { Keys: [Keys[0]], ...wanted } });
  });

  test('ends a page at 1 MB of bytes', async () => {
    for (const sk of 'abcd') await put({ sk: S(sk), a: text(390_000) });
    const first = await send('Query', { ...ofPartition, Select: 'COUNT' });
    expect(first).toEqual({ Count: 3, ScannedCount: 3, LastEvaluatedKey: { ...key, sk: c } });
    const rest = await send('Scan', { Select: 'COUNT', ExclusiveStartKey: first.LastEvaluatedKey });
    expect(rest).toEqual({ Count: 1, ScannedCount: 1 });
  });

  /** Reads one item at a time, so that each is also a start key. */
  async function readAll(operation: string, input: Message): Promise<Attributes[]> {
    const page = await send(operation, { ...input, Limit: 1 });
    const { Items, LastEvaluatedKey: ExclusiveStartKey } = page;
    const rest = ExclusiveStartKey && (await readAll(operation, { ...input, ExclusiveStartKey }));
    return [...(Items as Attributes[]), ...((rest ?? []) as Attributes[])];
  }

  test('an index keeps all items that share its key', async () => {
    const [first, second] = [
      { pk: S('order1'), sk: S('11'), tag: a },
      { pk: S('order11'), sk: S('1'), tag: a },
    ];
    for (const item of [first, second]) await put(item);
    const byTag = { IndexName: 'byTag' };
    const values = { ExpressionAttributeValues: { ':a': a } };
    const query = { ...byTag, KeyConditionExpression: 'tag = :a', ...values };
    expect(await readAll('Query', query)).toHaveLength(2);
    expect(await readAll('Scan', byTag)).toHaveLength(2);
    await send('DeleteItem', { Key: { pk: first.pk, sk: first.sk } });
    expect(await readAll('Query', query)).toEqual([second]);
  });

  test('opens a directory whose index entries dynalite has placed', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'holdfast-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const { Table } = await send('DescribeTable', {});
    const item = { ...key, tag: a };
    const plain = createRequire(import.meta.url)('dynalite/db/index.js');
    const { db } = plain.create({ path: directory });
    const entry = plain.createIndexKey(item, Table, schema('tag'));
    await db.open();
    await db.batch([
      { type: 'put', key: 'table~items', value: Table },
      { type: 'put', key: `item-items~${plain.createKey(item, Table)}`, value: item },
      { type: 'put', key: `index-global~items~byTag~${entry}`, value: item },
    ]);
    await db.close();
    await engine.close();
    engine = await LocalEngine.open(directory);
    expect(await readAll('Scan', { IndexName: 'byTag' })).toEqual([item]);
    await put({ tag: b });
    expect(await readAll('Scan', { IndexName: 'byTag' })).toEqual([{ ...key, tag: b }]);
  });

  test('compares bounds and start keys by their bytes in UTF-8', async () => {
    const [low, high] = [S('ｱ'), S('😀')];
    for (const sk of [low, high]) await put({ sk });
    const range = (test: string, values: Attributes) => ({
      KeyConditionExpression: `pk = :pk AND sk ${test}`,
      ExpressionAttributeValues: { ':pk': key.pk, ...values },
    });
    const between = range('BETWEEN :low AND :high', { ':low': low, ':high': high });
    expect(await readAll('Query', between)).toHaveLength(2);
    expect(await readAll('Query', range('> :low', { ':low': low }))).toHaveLength(1);
    const outside = {
      ...range('< :low', { ':low': low }),
      ExclusiveStartKey: { ...key, sk: high },
    };
    await expect(send('Query', outside)).rejects.toThrow('does not match the range key');
  });

  test('the last of very many segments does not repeat the others', async () => {
    await put({});
    expect(await send('Scan', { Segment: 9_999, TotalSegments: 10_000 })).toMatchObject({
      Count: 0,
    });
  });

  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
  test.each([
    ['are not used', { names: ['pk', 'tag', 'title'] }],
    ['NonKeyAttributes is not specified', { ProjectionType: 'INCLUDE' }],
    ['must be specified for index', { billing: { ProvisionedThroughput } }],
  ])('CreateTable refuses an index: %s', async (error, given) => {
    const { names, ProjectionType, billing } = {
      names: ['pk', 'tag'],
      ProjectionType: 'ALL',
      billing: { BillingMode: 'PAY_PER_REQUEST' },
      ...given,
    };
    const creating = send('CreateTable', {
      TableName: 'other',
      ...billing,
      KeySchema: schema('pk'),
      AttributeDefinitions: names.map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
      GlobalSecondaryIndexes: [
        { IndexName: 'byTag', KeySchema: schema('tag'), Projection: { ProjectionType } },
      ],
    });
    await expect(creating).rejects.toThrow(error);
  });

  test('a local index fetches what it lacks from the table', async () => {
    await put({ tier: a, l: L(a, b, c) });
    const input = { ...ofPartition, IndexName: 'byTier', ProjectionExpression: 'l[2], l[0]' };
    expect((await send('Query', input)).Items).toEqual([{ l: L(a, c) }]);
  });

  test('takes the ARN of a table for its name', async () => {
    const arn = 'arn:aws:dynamodb:us-east-1:000000000000:table/items';
    await put({}, { TableName: arn });
    const read = await send('BatchGetItem', { RequestItems: { [arn]: { Keys: [key] } } });
    expect(read.Responses).toEqual({ [arn]: [key] });
  });

  test('follows the same rules for the parameters that preceded expressions', async () => {
    await put({ l: L(a) });
    const { Attributes } = await send('UpdateItem', {
      Key: key,
      Expected: { absent: { Value: a }, l: { Value: L(a) } },
      ConditionalOperator: 'OR',
      AttributeUpdates: { l: { Action: 'ADD', Value: L(b) } },
      ReturnValues: 'UPDATED_NEW',
    });
    expect(Attributes).toEqual({ l: L(a, b) });
  });
});

test('the refusal of a new index names the local table, and asks for no throughput', async () => {
  const index = {
    IndexName: 'late',
    KeySchema: schema('tier'),
    Projection: { ProjectionType: 'ALL' },
  };
  const add = (Create: Message) =>
    send('UpdateTable', { GlobalSecondaryIndexUpdates: [{ Create }] });
  await expect(add(index)).rejects.toThrow("The local table can't add an index");
  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
  expect(await add({ ...index, ProvisionedThroughput })).toHaveProperty('TableDescription');
});
