import { describe, expect, test } from 'vitest';
import { createTable } from '../../../../../lib/core/table/dynamo/create-table.ts';
import { captureWarnings } from '../../../../support/stage/warnings.ts';
import {
  serviceError,
  startWireServer,
  type WireResponse,
} from '../../../../support/system/wire-server.ts';

// Tests in test/integration/conformance create tables on real engines.

const KEY_SCHEMA = [
  { AttributeName: 'pk', KeyType: 'HASH' },
  { AttributeName: 'sk', KeyType: 'RANGE' },
];
const TYPES = [
  { AttributeName: 'pk', AttributeType: 'S' },
  { AttributeName: 'sk', AttributeType: 'S' },
];
const TABLE = {
  KeySchema: KEY_SCHEMA,
  AttributeDefinitions: TYPES,
  TableStatus: 'ACTIVE',
  StreamSpecification: { StreamEnabled: true },
};

const ok = (body: object): WireResponse => ({ status: 200, body });

/** A server that responds as if the table were fine, except for the given responses. */
async function serviceWith(responses: Readonly<Record<string, WireResponse | WireResponse[]>>) {
  const all: Record<string, WireResponse | WireResponse[]> = {
    CreateTable: ok({ TableDescription: TABLE }),
    DescribeTable: ok({ Table: TABLE }),
    UpdateTable: ok({ TableDescription: TABLE }),
    DescribeTimeToLive: ok({ TimeToLiveDescription: { TimeToLiveStatus: 'DISABLED' } }),
    UpdateTimeToLive: ok({}),
    ...responses,
  };
  return startWireServer(({ operation }) => {
    const response = all[operation];
    const next = Array.isArray(response)
      ? response.length > 1
        ? response.shift()
        : response[0]
      : response;
    return next ?? serviceError('UnknownOperationException');
  });
}

describe('creating the table', () => {
  test('creates it billed on demand, with keys, stream and time to live', async () => {
    const server = await serviceWith({});
    await createTable(server.client, 'locks');
    const bodies = new Map(
      server.requests.map(({ operation, body }) => [operation, JSON.parse(body)]),
    );
    expect(bodies.get('CreateTable')).toEqual({
      TableName: 'locks',
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: KEY_SCHEMA,
      AttributeDefinitions: TYPES,
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    });
    expect(bodies.get('UpdateTimeToLive')).toEqual({
      TableName: 'locks',
      TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' },
    });
    await server.close();
  });

  test('waits until it is active, even if the description lags behind', async () => {
    const creating = ok({ Table: { ...TABLE, TableStatus: 'CREATING' } });
    const missing = serviceError('ResourceNotFoundException');
    const server = await serviceWith({
      DescribeTable: [missing, creating, creating, ok({ Table: TABLE })],
    });
    await createTable(server.client, 'locks');
    const operations = server.requests.map(({ operation }) => operation);
    expect(operations.slice(0, 5)).toEqual(['CreateTable', ...Array(4).fill('DescribeTable')]);
    await server.close();
  });

  test('gives up on a table that does not become active', async () => {
    const server = await serviceWith({
      DescribeTable: ok({ Table: { ...TABLE, TableStatus: 'CREATING' } }),
    });
    await expect(createTable(server.client, 'locks', { timeoutMs: 50 })).rejects.toMatchObject({
      code: 'store-unavailable',
      message: expect.stringMatching(/'locks' is CREATING and not active after 50 ms/),
    });
    await server.close();
  });

  const denials = [
    'CreateTable',
    'DescribeTable',
    'DescribeTimeToLive',
    'UpdateTimeToLive',
    'UpdateTable',
  ];
  for (const operation of denials) {
    test(`fails when ${operation} is not allowed`, async () => {
      const server = await serviceWith({
        DescribeTable: ok({ Table: { ...TABLE, StreamSpecification: undefined } }),
        [operation]: serviceError('AccessDeniedException', `may not ${operation}`),
      });
      await expect(createTable(server.client, 'locks')).rejects.toMatchObject({
        code: 'access-denied',
        message: expect.stringContaining(`may not ${operation}`),
      });
      await server.close();
    });
  }

  test('does not touch a time to live that is being enabled', async () => {
    const server = await serviceWith({
      DescribeTimeToLive: ok({
        TimeToLiveDescription: { TimeToLiveStatus: 'ENABLING', AttributeName: 'ttl' },
      }),
    });
    await createTable(server.client, 'locks');
    expect(server.requests.map(({ operation }) => operation)).not.toContain('UpdateTimeToLive');
    await server.close();
  });

  test('refuses a table with a time to live on another attribute', async () => {
    const server = await serviceWith({
      DescribeTimeToLive: ok({
        TimeToLiveDescription: { TimeToLiveStatus: 'ENABLED', AttributeName: 'expires' },
      }),
    });
    await expect(createTable(server.client, 'locks')).rejects.toMatchObject({
      code: 'invalid-argument',
      message: expect.stringMatching(/on 'expires'; expected 'ttl'/),
    });
    await server.close();
  });
});

describe('an existing table', () => {
  const BARE = { ...TABLE, StreamSpecification: undefined };
  const HAS_ITEMS = ok({ Count: 1 });

  /** Returns the requests after the first, except those that only describe, and the warnings. */
  async function createOver(name: string, responses: Readonly<Record<string, WireResponse>>) {
    const warnings = captureWarnings();
    const server = await serviceWith({
      CreateTable: serviceError('ResourceInUseException'),
      DescribeTable: ok({ Table: BARE }),
      ...responses,
    });
    const error = await createTable(server.client, name).catch((thrown: Error) => thrown.message);
    await server.close();
    const operations = server.requests.map(({ operation }) => operation).slice(1);
    return { error, warnings, sent: operations.filter((each) => !each.startsWith('Describe')) };
  }

  test('gets its stream and its time to live if it is empty', async () => {
    const sent = ['Scan', 'UpdateTable', 'UpdateTimeToLive'];
    expect(await createOver('empty', { Scan: ok({ Count: 0 }) })).toEqual({ sent, warnings: [] });
  });

  test.each([
    ['used', HAS_ITEMS],
    ['unscannable', serviceError('AccessDeniedException')],
    ['partly-scanned', ok({ Count: 0, LastEvaluatedKey: { pk: { S: 'a' } } })],
  ])('that is %s stays as it is, with a warning of what it lacks', async (name, Scan) => {
    expect(await createOver(name, { Scan })).toEqual({
      sent: ['Scan'],
      warnings: [expect.stringMatching(/no stream.*no time to live.*npx holdfast doctor/)],
    });
  });

  test('is not scanned if it is complete, or can have no time to live', async () => {
    const TimeToLiveDescription = { TimeToLiveStatus: 'ENABLED', AttributeName: 'ttl' };
    const complete = {
      DescribeTable: ok({ Table: TABLE }),
      DescribeTimeToLive: ok({ TimeToLiveDescription }),
    };
    const strong = { DescribeTable: ok({ Table: { ...TABLE, MultiRegionConsistency: 'STRONG' } }) };
    for (const responses of [complete, strong]) {
      expect(await createOver('complete', responses)).toEqual({ sent: [], warnings: [] });
    }
  });

  test('of an emulator gets no warning', async () => {
    const TableArn = 'arn:aws:dynamodb:us-east-1:000000000000:table/local';
    const responses = { DescribeTable: ok({ Table: { ...BARE, TableArn } }), Scan: HAS_ITEMS };
    expect(await createOver('local', responses)).toEqual({ sent: ['Scan'], warnings: [] });
  });

  test('that is refused for its time to live gets no stream first', async () => {
    const TimeToLiveDescription = { TimeToLiveStatus: 'ENABLED', AttributeName: 'expires' };
    const responses = { DescribeTimeToLive: ok({ TimeToLiveDescription }), Scan: ok({ Count: 0 }) };
    expect(await createOver('other', responses)).toMatchObject({
      error: expect.stringContaining('expires'),
      sent: [],
    });
  });
});
