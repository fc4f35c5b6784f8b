import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { DynamoDB, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocumentClient, ScanCommand, TransactWriteCommand } from '@aws-sdk/lib-dynamodb';
import { beforeEach, describe, expect, test } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { expectFound } from '../../mutation/control.ts';
import { bundlePlanted } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { runOrThrow, startProcess } from '../../support/system/processes.ts';
import { freePort, type ServerProcess, startServer } from '../../support/system/servers.ts';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';

const TableName = 'coordination';
const KILLS = 4;
const KILLS_OF_A_BUG = 40;
const ITEMS = 50;
const TIME_LIMIT_MS = 60_000;

let directory: string;
beforeEach(() => {
  directory = temporaryFolder();
});

/** Client settings for a table that another process serves. */
const clientConfigOf = (port: number) => ({
  endpoint: `http://127.0.0.1:${port}`,
  region: 'local',
  credentials: { accessKeyId: 'local', secretAccessKey: 'local' },
});

/** Node's arguments for a process that serves the table. */
async function listArguments(port: number, bug?: MutantName): Promise<string[]> {
  const library = await bundlePlanted('test/mutation/surface.ts', 'planted', bug);
  const program = await bundle('test/integration/processes/local-table-program.ts');
  return [program, library, directory, `${port}`];
}

/** Returns a function that starts the table in its own process. `stop()` kills it with SIGKILL. */
async function prepareTable(port: number, bug?: MutantName): Promise<() => Promise<ServerProcess>> {
  const options = await listArguments(port, bug);
  return () => startServer(process.execPath, () => options, port);
}

interface Finding {
  /** Last round of writes that the table confirmed before the kill. */
  readonly returned: number;
  /** Rounds found in the items. More than one means that a transaction was stored partially. */
  readonly rounds: readonly number[];
}

/**
 * Repeatedly kills the table while it writes the same items in a transaction. With a bug, repeats
 * until the bug shows, because the exact moment of a kill is random.
 */
async function killWhileWriting(bug?: MutantName): Promise<readonly Finding[]> {
  const port = await freePort();
  const start = await prepareTable(port, bug);
  const client = new DynamoDBClient({ ...clientConfigOf(port), maxAttempts: 1 });
  const documents = DynamoDBDocumentClient.from(client);
  let returned = 0;
  const writeUntilKilled = async () => {
    for (let round = returned + 1; ; round += 1) {
      const TransactItems = Array.from({ length: ITEMS }, (_, n) => ({
        Put: { TableName, Item: { pk: 'together', sk: `${n}`, round } },
      }));
      await documents.send(new TransactWriteCommand({ TransactItems }));
      returned = round;
    }
  };

  const findings: Finding[] = [];
  let server = await start();
  await new Holdfast({ table: TableName, clientConfig: clientConfigOf(port) }).createTable();
  const isTorn = () => findings.some(({ rounds }) => rounds.length > 1);
  while (findings.length < (bug === undefined ? KILLS : KILLS_OF_A_BUG) && !isTorn()) {
    const enough = returned + 3;
    const writing = expect(writeUntilKilled()).rejects.toThrow(
      /ECONN|EPIPE|socket hang up|aborted/,
    );
    while (returned < enough) await delay(1);
    // Kills at a different moment of a write each time.
    await delay((30 * findings.length) % 130);
    await server.stop();
    await writing;
    server = await start();
    const { Items = [] } = await documents.send(new ScanCommand({ TableName }));
    expect(Items).toHaveLength(ITEMS);
    const rounds = [...new Set(Items.map(({ round }) => Number(round)))];
    findings.push({ returned, rounds });
    returned = Math.max(...rounds);
  }
  await server.stop();
  client.destroy();
  return findings;
}

/** Writes before, while and after the disk is full. Returns the confirmed items that a restart loses. */
async function fillDiskWhileWriting(bug?: MutantName) {
  const port = await freePort();
  const child = startProcess(process.execPath, await listArguments(port, bug));
  const dynamo = new DynamoDB({ ...clientConfigOf(port), maxAttempts: 1 });
  await expect.poll(() => dynamo.listTables(), { timeout: 30_000 }).toBeDefined();
  await new Holdfast({ table: TableName, clientConfig: clientConfigOf(port) }).createTable();
  const confirmed: string[] = [];
  const errors: string[] = [];
  // A limit on the size of its files is a full disk for this one process.
  for (const limit of ['unlimited', '20000', 'unlimited']) {
    await runOrThrow('prlimit', ['--pid', `${child.pid}`, `--fsize=${limit}:`]);
    for (let count = 0; count < 10; count += 1) {
      const id = `${confirmed.length + errors.length}`;
      const Item = { pk: { S: id }, sk: { S: 'x'.repeat(500) } };
      await dynamo.putItem({ TableName, Item }).then(
        () => confirmed.push(id),
        (error) => errors.push(`${error}`),
      );
    }
  }
  child.kill('SIGKILL');
  await once(child, 'exit');
  await using _restarted = await startLocalTable({ directory, port });
  const { Items = [] } = await dynamo.scan({ TableName });
  await dynamo.putItem({ TableName, Item: { pk: { S: 'later' }, sk: { S: 'x' } } });
  dynamo.destroy();
  return { errors, lost: confirmed.filter((id) => !Items.some(({ pk }) => pk?.S === id)) };
}

describe('a local table on a full disk', { timeout: TIME_LIMIT_MS }, () => {
  beforeEach((context) => {
    if (process.platform !== 'linux') context.skip('needs prlimit');
  });

  test('confirms no write that it will lose', async () => {
    const { errors, lost } = await fillDiskWhileWriting();
    expect(errors.at(-1)).toContain('start the local table again');
    expect(lost).toEqual([]);
  });

  test('loses writes if it goes on after a failed one', async () => {
    const bug = 'local-writes-after-failure';
    expectFound(bug, `${(await fillDiskWhileWriting(bug)).lost.length} lost`, /^[1-9]\d* lost/);
  });
});

describe('a local table with a directory', () => {
  test('keeps all confirmed writes when killed', { timeout: TIME_LIMIT_MS }, async () => {
    for (const { rounds, returned } of await killWhileWriting()) {
      expect(rounds).toHaveLength(1);
      // The table may also have stored the next round without confirming it.
      expect([returned, returned + 1]).toContain(rounds[0]);
    }
  });

  test('tears transactions if it stores them in parts', { timeout: TIME_LIMIT_MS }, async () => {
    const bug = 'local-writes-one-by-one';
    const found = await killWhileWriting(bug);
    expectFound(bug, `rounds ${found.at(-1)?.rounds.join(' and ')}`, /^rounds \d+ and \d+/);
  });

  test('serves other processes, but shares neither port nor directory', async () => {
    const port = await freePort();
    const start = await prepareTable(port);
    const server = await start();
    const clientConfig = clientConfigOf(port);
    await using holdfast = new Holdfast({ table: TableName, clientConfig });
    await holdfast.createTable();
    await holdfast.lock('album/7').using(async () => {});
    const inUse = { code: 'local-table-in-use' };
    await expect(startLocalTable({ port })).rejects.toMatchObject(inUse);
    await expect(startLocalTable({ directory })).rejects.toMatchObject(inUse);
    await server.stop();
  });
});
