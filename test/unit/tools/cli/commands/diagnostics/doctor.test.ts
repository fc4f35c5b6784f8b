import { expect, test } from 'vitest';
import { Holdfast } from '../../../../../../lib/index.ts';
import { startLocalTable } from '../../../../../../lib/local/index.ts';
import { doctor } from '../../../../../../tools/cli/commands/diagnostics/doctor.ts';
import { contextOf } from '../../../../../support/system/command-line.ts';
import {
  passOn,
  serviceError,
  startWireServer,
} from '../../../../../support/system/wire-server.ts';

test('the doctor checks everything, or stops at the first problem', async () => {
  await using local = await startLocalTable();
  const { clientConfig } = local;
  await using holdfast = new Holdfast({ table: 'coordination', clientConfig });
  await holdfast.createTable();
  const { data, exitCode } = await doctor(contextOf(holdfast));
  expect(data).toMatchObject([
    { about: 'region', kind: 'fine' },
    { about: 'credentials', kind: 'fine' },
    { about: 'permissions', kind: 'fine' },
    { about: 'setup', kind: 'fine' },
    { about: 'latency' },
    { about: 'clock', kind: 'fine' },
    { about: 'row format', kind: 'fine' },
  ]);
  expect(exitCode).toBe(0);

  // No command could turn on a stream or a time to live here, so it must not be advised.
  const elsewhere = { ...clientConfig, region: 'eu-west-1' };
  await using remote = new Holdfast({ table: 'coordination', clientConfig: elsewhere });
  expect((await doctor(contextOf(remote))).text).not.toContain('aws dynamodb');

  await using lost = new Holdfast({ table: 'missing', clientConfig });
  const { text, exitCode: code } = await doctor(contextOf(lost));
  expect(text).toMatch(/\nproblem +permissions .*npx holdfast table create[^\n]*$/);
  expect(code).toBe(1);

  const nowhere = { ...clientConfig, endpoint: 'http://127.0.0.1:1' };
  await using alone = new Holdfast({ table: 'coordination', clientConfig: nowhere });
  expect((await doctor(contextOf(alone))).text).toMatch(/is `npx holdfast dev` running\?$/);
});

const Replicas = [{ RegionName: 'eu-west-1' }, { RegionName: 'eu-west-2' }];

test.each([
  {
    about: 'one region',
    description: { Replicas: Replicas.slice(0, 1) },
    found: new RegExp(
      'are there\nadvice +time to live +off.*delete every item.*`aws dynamodb update-time-to-live ' +
        "--table-name coordination --time-to-live-specification 'Enabled=true,AttributeName=ttl'`\n" +
        'advice +stream +off.*`aws dynamodb update-table --table-name coordination ' +
        "--stream-specification 'StreamEnabled=true,StreamViewType=NEW_AND_OLD_IMAGES'`\n",
    ),
  },
  {
    about: 'a stream of keys',
    description: { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } },
    found: /\nadvice +stream +has the view type KEYS_ONLY, but .* needs NEW_AND_OLD_IMAGES\n/,
  },
  { about: 'eventual replicas', description: { Replicas }, found: /\nproblem +replicas .*west-2/ },
  {
    about: 'strong replicas',
    description: { Replicas, MultiRegionConsistency: 'STRONG' },
    lacksTransactions: true,
    found: /\nfine +permissions.*\nfine +replicas.*\nfine +time to live/,
  },
  {
    about: 'failing transactions',
    description: {},
    lacksTransactions: true,
    found: /\nproblem +permissions/,
  },
  {
    about: 'no description',
    lacksTransactions: true,
    found: /\nfine +permissions.*without transactions.*\nadvice +replicas/,
  },
])(
  'the doctor recognizes a table with $about',
  async ({ description, lacksTransactions, found }) => {
    await using local = await startLocalTable();
    await using creator = new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
    await creator.createTable();
    const wire = await startWireServer((request) => {
      if (request.operation === 'DescribeTable') {
        if (description === undefined) return serviceError('AccessDeniedException');
        return { status: 200, body: { Table: description } };
      }
      if (lacksTransactions && request.operation.startsWith('Transact')) {
        return serviceError('ValidationException', 'any text');
      }
      return passOn({ client: local.clientConfig }, request);
    });
    const clientConfig = { ...wire.client, region: 'eu-west-1' };
    await using holdfast = new Holdfast({ table: 'coordination', clientConfig });
    const { text } = await doctor(contextOf(holdfast));
    await wire.close();
    expect(text).toMatch(found);
  },
);

test('the doctor says what to use in place of an emulator without transactions', async () => {
  await using local = await startLocalTable();
  await using creator = new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
  await creator.createTable();
  const wire = await startWireServer((request) =>
    request.operation.startsWith('Transact')
      ? serviceError('UnknownOperationException')
      : passOn({ client: local.clientConfig }, request),
  );
  await using holdfast = new Holdfast({ table: 'coordination', clientConfig: wire.client });
  const { text, exitCode } = await doctor(contextOf(holdfast));
  await wire.close();
  expect(text).toMatch(/\nadvice +transactions +missing.*npx holdfast dev/);
  expect(exitCode).toBe(0);
});
