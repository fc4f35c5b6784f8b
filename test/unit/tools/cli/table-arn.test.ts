/** Synthesis tells some teams to put an ARN into `HOLDFAST_TABLE`. */
import type { DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { config } from '../../../../lib/config/index.ts';
import { Holdfast } from '../../../../lib/index.ts';
import { type LocalStack, startLocalStack } from '../../../../lib/local/index.ts';
import { cost } from '../../../../tools/cli/commands/diagnostics/cost.ts';
import { doctor } from '../../../../tools/cli/commands/diagnostics/doctor.ts';
import { end, show } from '../../../../tools/cli/commands/holds/held.ts';
import { history } from '../../../../tools/cli/commands/holds/history.ts';
import { list } from '../../../../tools/cli/commands/inspect/list.ts';
import { migrateTable } from '../../../../tools/cli/commands/table/migrate.ts';
import { create, describe } from '../../../../tools/cli/commands/table/table.ts';
import { contextOf, TestTerminal } from '../../../support/system/command-line.ts';

const OWNER = '123456789012';
const arnOf = (name: string) => `arn:aws:dynamodb:eu-central-1:${OWNER}:table/${name}`;
const ARN = arnOf('coordination');

let stack: LocalStack;

beforeAll(async () => {
  // As `holdfast dev` starts it.
  stack = await startLocalStack({ table: ARN });
  await config(stack.holdfast, 'limits').publish({ uploads: 1 });
});
afterAll(() => stack.stop());

function open(table: string, accountId?: string): Holdfast {
  const credentials = { accessKeyId: 'id', secretAccessKey: 'secret', accountId };
  const clientConfig = { ...stack.clientConfig, credentials } as DynamoDBClientConfig;
  return new Holdfast({ table, clientConfig });
}

test.each([undefined, OWNER])('cost finds the usage by an ARN, with account %s', async (id) => {
  await using byArn = open(ARN, id);
  const { data, text } = await cost(byArn);
  expect(data).toMatchObject({ write: { most: expect.toSatisfy((units) => units > 0) } });
  expect(text).not.toContain('no usage');
});

test('cost does not pass off the usage of the wrong account', async () => {
  await using stranger = open(ARN, '210987654321');
  await expect(cost(stranger)).rejects.toThrow(`in account ${OWNER}`);
  await using unused = open(arnOf('unused'));
  await create(unused, arnOf('unused'));
  expect((await cost(unused)).text).toContain('If it is in another account');
});

test('the other commands do by an ARN what they do by the name', async () => {
  const terminal = new TestTerminal();
  await using byArn = open(ARN);
  await using _hold = await stack.holdfast.lock('door').acquire({ leaseMs: 600_000 });
  for (const command of [
    (holdfast: Holdfast) => list(contextOf(holdfast, { terminal }), undefined),
    (holdfast: Holdfast) => list(contextOf(holdfast, { terminal }), 'config'),
    (holdfast: Holdfast) => show(contextOf(holdfast, { terminal }), 'lock', 'door'),
    (holdfast: Holdfast) => migrateTable(contextOf(holdfast, { terminal }), { dryRun: true }),
    (holdfast: Holdfast) => describe(holdfast, holdfast === byArn ? ARN : 'coordination'),
  ]) {
    expect((await command(byArn)).data).toEqual((await command(stack.holdfast)).data);
  }
  expect((await create(byArn, ARN)).text).toContain('is ready');
  expect(await doctor(contextOf(byArn, { terminal }))).toMatchObject({ exitCode: 0 });
  await end(
    contextOf(byArn, { terminal }),
    { kind: 'lock', name: 'door', id: undefined, immediate: true },
    { yes: true, all: true },
  );
  expect((await history(byArn, 'lock', 'door', 20)).data).toHaveLength(1);
  expect(terminal.takeErrors().filter((line) => !line.startsWith('So far: '))).toEqual([]);
});
