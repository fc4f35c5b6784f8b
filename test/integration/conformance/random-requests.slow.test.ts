import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Message } from '../../../lib/local/engine/dynalite.ts';
import { wholeNumber } from '../../support/runner/whole-number.ts';
import { ENGINES, type Engine, type RunningEngine, TABLE, useEngine } from './engines.ts';
import { type RandomRequest, randomRequest } from './random-requests.ts';

const RUNS = wholeNumber('HOLDFAST_CASES', process.env.HOLDFAST_CASES ?? 300);
const TIMEOUT = { timeout: 60_000 + 100 * RUNS };
const Key = { pk: { S: 'a' }, sk: { S: 'b' } };

const find = (wanted: string) => ENGINES.find(({ name }) => name === wanted) as Engine;
const embedded = useEngine(find('embedded table'));
const dynoxide = useEngine(find('dynoxide'));

/** Sends JSON as it is, which the SDK would not. Returns sets in order, and errors by name. */
async function post({ client }: RunningEngine, operation: string, body: string) {
  const response = await fetch(`${client?.endpoint}`, {
    method: 'POST',
    headers: {
      'Content-Type': 'application/x-amz-json-1.0',
      'X-Amz-Target': `DynamoDB_20120810.${operation}`,
      'X-Amz-Date': '20260101T000000Z',
      Authorization:
        'AWS4-HMAC-SHA256 Credential=local/20260101/us-east-1/dynamodb/aws4_request, ' +
        'SignedHeaders=host, Signature=0',
    },
    body,
  });
  const output = JSON.parse(await response.text(), (name, value) =>
    /^[SNB]S$/.test(name) ? value.sort() : value,
  );
  return { status: response.status, output: response.ok ? output : output.__type.split('#').pop() };
}

async function play(engine: RunningEngine, { item, operation, input }: RandomRequest) {
  const send = (name: string, more: Message) =>
    post(engine, name, JSON.stringify({ TableName: TABLE, ...more }));
  expect(await send('PutItem', { Item: { ...item, ...Key } })).toMatchObject({ status: 200 });
  const { output } = await send(operation, operation === 'Scan' ? input : { ...input, Key });
  return { output, stored: (await send('GetItem', { Key, ConsistentRead: true })).output };
}

test(`the embedded table and dynoxide agree on ${RUNS} random requests`, TIMEOUT, async (ctx) => {
  const { unavailable } = find('dynoxide');
  if (unavailable !== undefined) ctx.skip(unavailable);
  const outcomes = new Set<string>();
  const agreement = fc.property(randomRequest, async (request) => {
    const ours = await play(embedded(), request);
    outcomes.add(typeof ours.output === 'string' ? ours.output : 'done');
    expect(ours).toEqual(await play(dynoxide(), request));
  });
  await fc.assert(agreement, { numRuns: RUNS, seed: RUNS });
  expect(outcomes).toEqual(
    new Set(['done', 'ValidationException', 'ConditionalCheckFailedException']),
  );
});

const TableName = 'damaged';
const KeySchema = [
  { AttributeName: 'pk', KeyType: 'HASH' },
  { AttributeName: 'sk', KeyType: 'RANGE' },
];
const CREATION = {
  TableName,
  KeySchema,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: ['pk', 'sk'].map((name) => ({ AttributeName: name, AttributeType: 'S' })),
  GlobalSecondaryIndexes: [
    {
      IndexName: 'copy',
      KeySchema,
      Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['a'] },
    },
  ],
};
const Item = { ...Key, a: { L: [{ M: { b: { NS: ['1'] } } }, { BS: ['AA=='] }, { SS: ['a'] }] } };
const placeholders = {
  ExpressionAttributeNames: { '#a': 'pk' },
  ExpressionAttributeValues: { ':a': Key.pk },
};
const Update = { TableName, Key, UpdateExpression: 'SET b = #a, c = :a', ...placeholders };
const tests = { pk: { ComparisonOperator: 'EQ', AttributeValueList: [Key.pk] } };
const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
const ResourceArn = `arn:aws:dynamodb:us-east-1:000000000000:table/${TableName}`;
const VALID: readonly (readonly [string, Message])[] = [
  ['CreateTable', { ...CREATION, TableName: 'another' }],
  ['PutItem', { TableName, Item, Expected: { a: { Exists: false } } }],
  ['UpdateItem', Update],
  ['UpdateItem', { TableName, Key, AttributeUpdates: { a: { Value: Key.pk } }, Expected: tests }],
  ['Query', { TableName, KeyConditionExpression: '#a = :a', ...placeholders, Limit: 1 }],
  ['Query', { TableName, KeyConditions: tests, IndexName: 'copy', ExclusiveStartKey: Key }],
  ['Scan', { TableName, ScanFilter: tests, AttributesToGet: ['a'], Segment: 0, TotalSegments: 1 }],
  ['BatchGetItem', { RequestItems: { [TableName]: { Keys: [Key] } } }],
  ['BatchWriteItem', { RequestItems: { [TableName]: [{ PutRequest: { Item: Key } }] } }],
  ['TransactWriteItems', { TransactItems: [{ Update }], ClientRequestToken: 'a' }],
  ['TransactGetItems', { TransactItems: [{ Get: { TableName, Key } }] }],
  ['TagResource', { ResourceArn, Tags: [{ Key: 'a', Value: 'b' }] }],
  ['UntagResource', { ResourceArn, TagKeys: ['a'] }],
  ['ListTables', { Limit: 1, ExclusiveStartTableName: TableName }],
  [
    'UpdateTable',
    {
      TableName,
      GlobalSecondaryIndexUpdates: [{ Update: { IndexName: 'copy', ProvisionedThroughput } }],
    },
  ],
];
const JUNK = [null, '', 'constructor', 1e30, [], [null], {}];

/** Returns copies of a JSON value, each with one part replaced by junk. */
function damage(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return JUNK;
  const within = Object.entries(value).flatMap(([name, member]) =>
    damage(member).map((junk) => Object.assign(structuredClone(value), { [name]: junk })),
  );
  return [...JUNK, ...within];
}

test('no damaged request is an internal error of the embedded table', TIMEOUT, async () => {
  await post(embedded(), 'CreateTable', JSON.stringify(CREATION));
  const deep = `{"Item":${'{"M":'.repeat(50_000)}{}${'}'.repeat(50_001)}`;
  const failures = [];
  for (const [operation, input] of VALID) {
    expect(await post(embedded(), operation, JSON.stringify(input))).toMatchObject({ status: 200 });
    for (const body of ['', '{', deep, ...damage(input).map((each) => JSON.stringify(each))]) {
      const { status } = await post(embedded(), operation, body);
      if (status >= 500) failures.push(`${operation} ${body.slice(0, 500)}`);
    }
  }
  expect(failures).toEqual([]);
});
