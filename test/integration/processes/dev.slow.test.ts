import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { connectAsync } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { bundle } from '../../../scripts/bundle.mjs';
import { startProcess } from '../../support/system/processes.ts';

/** Takes each port that the command asks for by its number, just before the command does. */
const TAKE_PORTS = `import { Server } from 'node:net';
const { listen } = Server.prototype;
Server.prototype.listen = function (port, ...rest) {
  if (port > 0) listen.call(new Server((socket) => socket.destroy()), port, '127.0.0.1').on('error', () => {}).unref();
  return listen.call(this, port, ...rest);
};`;

/** Starts `dev` on free ports until the test ends, and returns what it has printed. */
async function startDev(nodeOptions: readonly string[], flags: readonly string[] = []) {
  const data = mkdtempSync(join(tmpdir(), 'holdfast-dev-'));
  const tables = join(data, 'tables.json');
  writeFileSync(tables, '{ "items": ["id"] }');
  const command = ['dev', '--port', '0', '--data', join(data, 'data'), '--tables', tables];
  const program = await bundle('tools/cli/main.ts');
  const child = startProcess(process.execPath, [...nodeOptions, program, ...command, ...flags]);
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    await exited;
    rmSync(data, { recursive: true });
  });
  let printed = '';
  child.stdout.on('data', (text) => (printed += text));
  await expect.poll(() => printed, { timeout: 60_000 }).toContain('mqtt://');
  return printed;
}

test('dev --port 0 takes and prints free ports if the next ones are in use', async () => {
  const printed = await startDev([
    '--import',
    `data:text/javascript,${encodeURIComponent(TAKE_PORTS)}`,
  ]);
  const [, page = ''] = /^Console: (.*)$/m.exec(printed) ?? [];
  expect((await fetch(page)).status).toBe(200);
  const [broker = ''] = /mqtt:[^']*/.exec(printed) ?? [];
  const client = await connectAsync(broker, { reconnectPeriod: 0 });
  expect(client.connected).toBe(true);
  await client.endAsync();
});

test('with dev --read-lag, only a consistent read sees a new item', async () => {
  const printed = await startDev([], ['--read-lag', '1m']);
  expect(printed).toContain('lag by 60000 ms');
  const [endpoint = ''] = /http:[\d/.:]+/.exec(printed) ?? [];
  const credentials = { accessKeyId: 'local', secretAccessKey: 'local' };
  const dynamo = new DynamoDB({ endpoint, region: 'local', credentials });
  onTestFinished(() => dynamo.destroy());
  const TableName = 'items';
  await dynamo.putItem({ TableName, Item: { id: { S: 'a' } } });
  expect(await dynamo.scan({ TableName })).toMatchObject({ Count: 0 });
  expect(await dynamo.scan({ TableName, ConsistentRead: true })).toMatchObject({ Count: 1 });
});
