import { type App, type Environment, Stack } from 'aws-cdk-lib';
import { Table } from 'aws-cdk-lib/aws-dynamodb';
import { ContainerImage, FargateTaskDefinition } from 'aws-cdk-lib/aws-ecs';
import { describe, expect, test } from 'vitest';
import { Holdfast } from '../../../infra/index.ts';
import { functionIn } from './connection-cases.ts';
import { infosIn, useApps, warningsIn } from './lifecycle-cases.ts';

const HOME = { account: '123456789012', region: 'eu-west-1' };
const REPLICA = { ...HOME, region: 'eu-central-1' };
const WITNESS = { ...HOME, region: 'eu-west-3' };
const TEAM = { ...HOME, account: '210987654321' };
const tableName = 'coordination';
const tableArn = `arn:aws:dynamodb:${HOME.region}:${HOME.account}:table/${tableName}`;

function createGlobal(app: App): Holdfast {
  const multiRegion = { replicas: [REPLICA.region], witness: WITNESS.region };
  return new Holdfast(new Stack(app, 'Data', { env: HOME }), 'Holdfast', {
    tableName,
    multiRegion,
  });
}

const TABLES = {
  'a global table': (_, app) => createGlobal(app),
  "another construct's table": (stack, app) =>
    Holdfast.fromTable(stack, 'Holdfast', createGlobal(app).table),
  'an ARN': (stack) => Holdfast.fromTable(stack, 'Holdfast', { tableArn }),
  'an imported Table': (stack) =>
    Holdfast.fromTable(stack, 'Holdfast', Table.fromTableArn(stack, 'Table', tableArn)),
  'a name': (stack) => Holdfast.fromTable(stack, 'Holdfast', { tableName }),
} satisfies Record<string, (stack: Stack, app: App) => Holdfast>;

/** Checks the message of `connect` about a table that the program won't find. */
export function describeLocation(): void {
  describe('a function and a container that are connected', { timeout: 120_000 }, () => {
    const createApp = useApps();

    test.each<readonly [keyof typeof TABLES, Environment, readonly string[]]>([
      ['a global table', HOME, []],
      ['a global table', REPLICA, []],
      ['a global table', WITNESS, ['region']],
      ['a global table', TEAM, ['account']],
      ['a global table', {}, []],
      ["another construct's table", REPLICA, []],
      ["another construct's table", WITNESS, ['region']],
      ['an ARN', HOME, []],
      ['an ARN', {}, []],
      ['an ARN', { ...TEAM, region: 'us-east-1' }, ['account', 'region']],
      ['an imported Table', TEAM, ['account']],
      ['a name', TEAM, []],
    ])('to %s from %j get info messages about %j', (table, env, parts) => {
      const app = createApp();
      const stack = new Stack(app, 'Service', { env });
      const holdfast = TABLES[table](stack, app);
      const image = ContainerImage.fromRegistry('web');
      const container = new FargateTaskDefinition(stack, 'Task').addContainer('Web', { image });
      for (const program of [functionIn(stack, 'Api'), container]) {
        holdfast.connect(program);
        const expected = parts.map((part) => expect.stringContaining(`this program's ${part}`));
        expect(infosIn(program)).toEqual(expected);
      }
      expect(warningsIn(app)).toEqual([]);
    });
  });
}
