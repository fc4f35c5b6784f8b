import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { DynamoDBClient, ListTablesCommand } from '@aws-sdk/client-dynamodb';
import { build } from 'esbuild';
import { afterAll, describe, expect, it } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { LocalEngine } from '../../../lib/local/engine/local-engine.ts';
import { localHoldfast, startLocalTable } from '../../../lib/local/index.ts';
import { runOrThrow } from '../../support/system/processes.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-local-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('the local table', () => {
  it('serves locks to several clients', async () => {
    await using local = await startLocalTable();
    const open = () => new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
    await using holdfast = open();
    await using other = open();
    await holdfast.createTable();
    const hold = await holdfast.lock('album/7').acquire();
    expect((await other.lock('album/7').tryAcquire()).acquired).toBe(false);
    expect(await hold.release()).toEqual({ outcome: 'released' });
  });

  it('is started and stopped by localHoldfast', async () => {
    const holdfast = await localHoldfast();
    expect(await holdfast.lock('album/7').using(async (hold) => hold.token)).toBeGreaterThan(0);
    await holdfast.close();
    await expect(holdfast.createTable()).rejects.toMatchObject({ code: 'store-unavailable' });
  });

  it('is closed to web pages, also by a host name of their own', async () => {
    await using local = await startLocalTable();
    const headers = { 'x-amz-target': 'DynamoDB_20120810.ListTables' };
    const ask = (origin: object) =>
      fetch(local.endpoint, { method: 'POST', body: '{}', headers: { ...headers, ...origin } });
    expect((await ask({ origin: 'http://evil.example:8000' })).status).toBe(400);
    expect(await (await ask({})).json()).toEqual({ TableNames: [] });
  });

  it('stops even if a client keeps its connection open, and frees its port', async () => {
    const local = await startLocalTable();
    const client = new DynamoDBClient({ ...local.clientConfig, maxAttempts: 1 });
    await client.send(new ListTablesCommand());
    await Promise.all([local.stop(), local.stop()]);
    await expect(client.send(new ListTablesCommand())).rejects.toThrow(/ECONN|hang up/);
    client.destroy();
    await using again = await startLocalTable({ port: Number(new URL(local.endpoint).port) });
    expect(again.endpoint).toBe(local.endpoint);
  });

  it('responds to requests that arrived before it was stopped', async () => {
    const engine = await LocalEngine.open();
    const asked = [1, 2, 3].map(() => engine.respond('ListTables', {}));
    const closed = engine.close();
    await expect(Promise.all(asked)).resolves.toEqual(Array(3).fill({ TableNames: [] }));
    await closed;
    await expect(engine.respond('ListTables', {})).rejects.toThrow('not open');
  });

  it('refuses wrong options, and a folder that is a file', async () => {
    await expect(startLocalTable({ port: 65_536 })).rejects.toThrow('port: expected a whole');
    await expect(startLocalTable({ host: 'a' } as object)).rejects.toThrow('options: expected');
    for (const directory of ['', import.meta.filename]) {
      await expect(startLocalTable({ directory })).rejects.toThrow('directory: expected');
    }
  });

  it('says what to do about a damaged directory', async () => {
    const directory = join(folder, 'damaged');
    await (await startLocalTable({ directory })).stop();
    const store = join(directory, 'holdfast-store');
    const manifest = readdirSync(store).find((file) => file.startsWith('MANIFEST')) ?? '';
    writeFileSync(join(store, manifest), 'nothing');
    await expect(startLocalTable({ directory })).rejects.toThrow(
      `'${store}' is damaged, delete it to start over`,
    );
  });

  it('says how to connect if the port or the directory is in use', async () => {
    const directory = join(folder, 'data');
    await using local = await startLocalTable({ directory });
    const port = Number(new URL(local.endpoint).port);
    const inUse = (message: string) => ({
      code: 'local-table-in-use',
      message: expect.stringContaining(message),
    });
    const samePort = startLocalTable({ port, directory: join(folder, 'other') });
    await expect(samePort).rejects.toMatchObject(
      inUse(`AWS_ENDPOINT_URL_DYNAMODB=${local.endpoint},`),
    );
    const sameDirectory = startLocalTable({ directory });
    await expect(sameDirectory).rejects.toMatchObject(inUse(`'${directory}'`));
    // The failed start has released its directory.
    await using other = await startLocalTable({ directory: join(folder, 'other') });
    expect(other.endpoint).not.toBe(local.endpoint);
  });

  it('says what to install if dynalite is missing', async () => {
    // Outside of this repository, so that it can't find the installed dynalite.
    const outfile = join(folder, 'local.mjs');
    const bundled = { bundle: true, format: 'esm', platform: 'node', logLevel: 'error' } as const;
    const entryPoints = ['lib/local/local-table.ts'];
    await build({ ...bundled, entryPoints, outfile, packages: 'external' });
    const program = `
      const { startLocalTable } = await import(${JSON.stringify(pathToFileURL(outfile).href)});
      await startLocalTable().catch(({ code, message }) => console.log(code, message));`;
    const options = ['--input-type=module', '--eval', program];
    const { stdout } = await runOrThrow(process.execPath, options, { cwd: folder });
    expect(stdout).toMatch(/^peer-missing .*npm install --save-dev dynalite/);
  });
});
