/** The directory of a local table, as `holdfast dev --data` leaves it when it is killed. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { expect } from 'vitest';
import { sweepGarbage } from '../../../functions/garbage/sweep.ts';
import { worldOf } from '../../../functions/garbage/table-access.ts';
import type { Library } from '../../mutation/load.ts';
import type { Contents } from './dump.ts';
import { fail, TABLES } from './feature.ts';
import type { LoadedRelease } from './load-release.ts';

const TABLE = 'coordination';
/** LevelDB makes these anew when it opens a directory. */
const TRANSIENT = /^(LOCK|LOG|LOG\.old)$/;
const BY_STATE = {
  TableName: 'orders',
  IndexName: 'byState',
  KeyConditionExpression: '#state = :open',
  ExpressionAttributeNames: { '#state': 'state' },
  ExpressionAttributeValues: { ':open': { S: 'open' } },
};

/** Lets a release fill an empty directory, and returns the files while its table is still open. */
export async function writeDirectory(
  release: LoadedRelease,
  directory: string,
): Promise<Contents['files']> {
  const local = await release.startLocalTable({ directory });
  const { clientConfig, endpoint } = local;
  const holdfast = new release.Holdfast({ table: TABLE, clientConfig, label: 'dev' });
  await holdfast.createTable();
  // From now on, the directory keeps the number of the last stream record.
  await local.changes(TABLE);
  await new DynamoDB(clientConfig).createTable({
    TableName: 'orders',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['id', 'state'].map((name) => ({
      AttributeName: name,
      AttributeType: 'S',
    })),
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    GlobalSecondaryIndexes: [
      {
        IndexName: 'byState',
        KeySchema: [{ AttributeName: 'state', KeyType: 'HASH' }],
        Projection: { ProjectionType: 'ALL' },
      },
    ],
  });
  await release.config(holdfast, 'limits').publish({ uploads: 1 });
  await release.names(holdfast, 'users').claim('Zoë', { owner: 'z' });
  await release
    .transactions(holdfast, { tables: TABLES })
    .transact((tx) => tx.put('orders', { id: 'first', state: 'open' }));
  Object.assign(process.env, {
    HOLDFAST_TABLE: TABLE,
    HOLDFAST_GARBAGE_UNITS_PER_SECOND: '100000',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ENDPOINT_URL: endpoint,
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_REGION: clientConfig.region,
    AWS_ACCESS_KEY_ID: clientConfig.credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: clientConfig.credentials.secretAccessKey,
  });
  await release.loadGarbageFunction().handler({}, { getRemainingTimeInMillis: () => 60_000 });
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter(
    (path) => statSync(join(directory, path)).isFile() && !TRANSIENT.test(basename(path)),
  );
  return Object.fromEntries(
    paths.map((path) => [path.replaceAll(sep, '/'), readFileSync(join(directory, path))]),
  );
}

/** Restores the files into a new directory, and lets today's local table go on with them. */
export async function openDirectory(library: Library, files: Contents['files'], directory: string) {
  for (const [path, bytes] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), bytes);
  }
  await using local = await library.startLocalTable({ directory });
  await using holdfast = new library.Holdfast({ table: TABLE, clientConfig: local.clientConfig });
  await local.changes(TABLE);
  const limits = library.config(holdfast, 'limits');
  expect(await limits.get()).toMatchObject({ version: 1, value: { uploads: 1 } });
  await limits.publish({ uploads: 2 }, { expectedVersion: 1 });
  expect(await library.names(holdfast, 'users').resolve('ZOË')).toMatchObject({ owner: 'z' });
  await library.transactions(holdfast, { tables: TABLES }).transact(async (tx) => {
    const { state } = (await tx.get('orders', { id: 'first' })) ?? fail();
    tx.put('orders', { id: 'second', state });
  });
  const dynamo = new DynamoDB(local.clientConfig);
  const key = { pk: { S: '#garbage' }, sk: { S: 'cursor' } };
  try {
    expect((await dynamo.query(BY_STATE)).Count).toBe(2);
    const sweep = { budgetMs: 60_000, unitsPerSecond: 100_000 };
    const report = await sweepGarbage(worldOf(library.runtimeOf(holdfast)), sweep);
    expect(report).toMatchObject({ outcome: 'passed', failed: 0 });
    expect((await dynamo.getItem({ TableName: TABLE, Key: key })).Item?.run).toEqual({ N: '2' });
  } finally {
    dynamo.destroy();
  }
}
