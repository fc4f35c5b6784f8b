import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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

test('dev --port 0 takes and prints free ports if the next ones are in use', async () => {
  const data = mkdtempSync(join(tmpdir(), 'holdfast-dev-'));
  const preload = ['--import', `data:text/javascript,${encodeURIComponent(TAKE_PORTS)}`];
  const command = [await bundle('tools/cli/main.ts'), 'dev', '--port', '0', '--data', data];
  const child = startProcess(process.execPath, [...preload, ...command]);
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    await exited;
    rmSync(data, { recursive: true });
  });
  let printed = '';
  child.stdout.on('data', (text) => (printed += text));
  await expect.poll(() => printed, { timeout: 60_000 }).toContain('mqtt://');

  const [, page = ''] = /^Console: (.*)$/m.exec(printed) ?? [];
  expect((await fetch(page)).status).toBe(200);
  const [broker = ''] = /mqtt:[^']*/.exec(printed) ?? [];
  const client = await connectAsync(broker, { reconnectPeriod: 0 });
  expect(client.connected).toBe(true);
  await client.endAsync();
});
