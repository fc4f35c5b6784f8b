import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { killProcess, runProcess, startProcess } from '../../support/system/processes.ts';

const LEASE_MS = 5_000;

/** Lets one process hang on a silent socket under a lock, and a second one wait for that lock. */
async function play(limit: object, timeoutMs: number) {
  const program = await bundle('test/integration/processes/stuck-program.ts');
  const local = await startLocalTable();
  onTestFinished(() => local.stop());
  const tokens: number[] = [];
  const server = createServer((request, response) => {
    if (tokens.push(Number(request.url?.split('=')[1])) > 1) response.end();
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const settings = { table: 'locks', clientConfig: local.clientConfig };
  await new Holdfast(settings).createTable();
  const instance = JSON.stringify(settings);
  const args = (options: object) => [program, instance, url, JSON.stringify(options)];

  const hung = startProcess(process.execPath, args({ leaseMs: LEASE_MS, ...limit }));
  onTestFinished(() => killProcess(hung));
  await once(server, 'request');
  const { stdout } = await runProcess(process.execPath, args({ timeoutMs }));
  expect(hung.exitCode, 'the first process is still alive').toBeNull();
  return { first: `${hung.stdout.read() ?? ''}`.trim(), second: stdout.trim(), tokens };
}

test('a process takes over the lock of one that hangs on a silent socket', async () => {
  const { tokens, ...ends } = await play({ stuckAfterMs: 2_500 }, 60_000);
  expect(ends).toEqual({ first: 'stuck', second: 'done' });
  expect(tokens[1]).toBeGreaterThan(Number(tokens[0]));
});

test('without a limit, the process that hangs keeps its lock', async () => {
  expect(await play({}, 2 * LEASE_MS)).toMatchObject({ first: '', second: 'acquire-timeout' });
});
