/** Only a real process runs out of work. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { startLocalStack } from '../../../lib/local/index.ts';
import { expectFound } from '../../mutation/control.ts';
import { bundlePlanted } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { runProcess } from '../../support/system/processes.ts';

const stack = await startLocalStack();
const ENDPOINT = stack.env.AWS_ENDPOINT_URL_DYNAMODB;
afterAll(() => stack.stop());

/** Passes requests on to the table, and never answers a deletion. */
async function startSilentProxy(): Promise<string> {
  const server = createServer((incoming, response) => {
    const { headers } = incoming;
    if (`${headers['x-amz-target']}`.endsWith('DeleteItem')) return;
    const passed = request(ENDPOINT, { method: 'POST', headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
    );
    incoming.pipe(passed);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns what is wrong after the script has ended. */
async function runScript(endpoint: string, bug?: MutantName): Promise<string[]> {
  const script = await bundlePlanted(
    'test/integration/processes/reporting-script.ts',
    'reports',
    bug,
  );
  const name = `${endpoint} ${bug}`;
  const env = { AWS_EC2_METADATA_DISABLED: 'true', HOLDFAST_TABLE: stack.env.HOLDFAST_TABLE };
  const { stdout } = await runProcess(process.execPath, [script, endpoint, name], { env });
  expect(stdout).toMatch(/^\d/);
  const reports = await config(stack.holdfast, name).readers();
  // Allow for a busy machine. Without its limit, the script takes five seconds.
  return [...(reports.length > 0 ? ['reported'] : []), ...(Number(stdout) > 2_000 ? ['late'] : [])];
}

test('a script that runs out of work removes its report', async () => {
  expect(await runScript(ENDPOINT)).toEqual([]);
  const bug = 'report-outlives-its-script';
  expectFound(bug, await runScript(ENDPOINT, bug), /reported/);
});

test('a script that reports ends soon although the table is silent', async () => {
  const endpoint = await startSilentProxy();
  expect(await runScript(endpoint)).toEqual(['reported']);
  const bug = 'exit-awaits-a-silent-table';
  expectFound(bug, await runScript(endpoint, bug), /late/);
});
