import {
  DescribeTableCommand,
  DescribeTimeToLiveCommand,
  DynamoDBClient,
} from '@aws-sdk/client-dynamodb';
import { expect } from 'vitest';
import { createTable } from '../../../../lib/core/table/dynamo/create-table.ts';
import { DynamoEngine } from '../../../../lib/core/table/dynamo/engine.ts';
import { createPlainTable } from '../../../support/tables/create-plain-table.ts';
import { set } from '../../../support/tables/language.ts';
import { PlainTable } from '../../../support/tables/plain-table.ts';
import { outcomeOf, type StoreFixture, type StoreTest } from './harness.ts';

/** Creating the table, and errors for a missing or different table. */
export function tableSuite(testOn: StoreTest): void {
  creationTests(testOn);
  mistakeTests(testOn);
}

function creationTests(testOn: StoreTest): void {
  testOn(
    'table: it can be created twice, even concurrently',
    async (fixture) => {
      const { client, table } = wireOf(fixture);
      await Promise.all([createTable(client, table), createTable(client, table)]);
      await createTable(client, table);
      const engine = new DynamoEngine({ client });
      const store = new PlainTable(engine, table);
      const item = { pk: 'a', sk: 'b' };
      expect(await outcomeOf(store, { kind: 'put', item })).toMatchObject({ kind: 'applied' });
      await createTable(client, table);
      expect(await store.get({ key: item, consistent: true })).toMatchObject({ kind: 'found' });
      engine.close();
    },
    'a wire',
  );

  testOn(
    'table: has a stream of new and old images',
    async (fixture) => {
      const { client, table } = wireOf(fixture);
      await createTable(client, table);
      const sdk = new DynamoDBClient(client);
      const { Table: found } = await sdk.send(new DescribeTableCommand({ TableName: table }));
      sdk.destroy();
      expect(found?.StreamSpecification).toEqual({
        StreamEnabled: true,
        StreamViewType: 'NEW_AND_OLD_IMAGES',
      });
    },
    'a wire',
    'streams',
  );

  testOn(
    'table: has its time to live on `ttl`',
    async (fixture) => {
      const { client, table } = wireOf(fixture);
      await createTable(client, table);
      const sdk = new DynamoDBClient(client);
      const found = await sdk.send(new DescribeTimeToLiveCommand({ TableName: table }));
      sdk.destroy();
      expect(found.TimeToLiveDescription).toMatchObject({ AttributeName: 'ttl' });
    },
    'a wire',
    'time to live',
  );

  testOn(
    'table: a missing stream is enabled',
    async (fixture) => {
      const { client, table } = wireOf(fixture);
      await createPlainTable(fixture.running.client ?? {}, table, ['pk', 'sk']);
      await createTable(client, table);
      const sdk = new DynamoDBClient(client);
      const { Table: found } = await sdk.send(new DescribeTableCommand({ TableName: table }));
      sdk.destroy();
      expect(found?.StreamSpecification).toMatchObject({ StreamEnabled: true });
    },
    'a wire',
    'streams',
  );
}

function mistakeTests(testOn: StoreTest): void {
  testOn(
    'table: a name that DynamoDB does not accept is an invalid argument',
    async (fixture) => {
      await expect(createTable(wireOf(fixture).client, 't')).rejects.toMatchObject({
        code: 'invalid-argument',
        message: expect.stringContaining("'t' is not a valid table name"),
      });
    },
    'a wire',
  );

  testOn(
    'table: a different key is an error that names both',
    async (fixture) => {
      const { client, table } = wireOf(fixture);
      await createPlainTable(fixture.running.client ?? {}, table, ['id']);
      await expect(createTable(client, table)).rejects.toMatchObject({
        code: 'invalid-argument',
        message: expect.stringMatching(/id \(S, HASH\); expected pk \(S, HASH\), sk \(S, RANGE\)/),
      });
      const engine = new DynamoEngine({ client });
      const store = new PlainTable(engine, table);
      expect(await outcomeOf(store, { kind: 'put', item: { pk: 'a', sk: 'b' } })).toEqual({
        kind: 'failed',
        reason: 'table-missing',
      });
      engine.close();
    },
    'a wire',
  );

  testOn(
    'table: if it is missing, every call fails with advice',
    async (fixture) => {
      const { client, table } = wireOf(fixture);
      const engine = new DynamoEngine({ client });
      const store = new PlainTable(engine, table);
      const key = { pk: 'a', sk: 'b' };
      const results = [
        await store.get({ key, consistent: true }),
        await store.write({ kind: 'put', item: key }),
        await store.write({ kind: 'update', key, actions: [set('a', 1)] }),
        await store.write({ kind: 'delete', key }),
      ];
      for (const result of results) {
        expect(result).toMatchObject({
          kind: 'failed',
          failure: {
            reason: 'table-missing',
            retryable: false,
            message: expect.stringMatching(/npx holdfast table create.*cdk deploy/),
          },
        });
      }
      engine.close();
    },
    'a wire',
  );
}

let tables = 0;

function wireOf({ running }: StoreFixture) {
  if (running.client === undefined) throw new Error('the engine has no wire');
  tables += 1;
  return { client: running.client, table: `holdfast-${process.pid}-${tables}` };
}
