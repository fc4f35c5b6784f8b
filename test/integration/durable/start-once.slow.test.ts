import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { transform } from 'esbuild';
import { expect, onTestFinished, test, vi } from 'vitest';
import { codeBlocks } from '../../release/package/markdown.ts';

type StartOnce = (key: string, order: object) => Promise<string>;

/** Serves `Invoke` as the SDK's reference describes it, and returns the payloads by name. */
async function startLambda(): Promise<ReadonlyMap<string, string>> {
  const started = new Map<string, string>();
  const server = createServer(async (request, response) => {
    const name = `${request.headers['x-amz-durable-execution-name'] ?? `unnamed-${started.size}`}`;
    const payload = await text(request);
    const refuse = (status: number, type: string) =>
      response.writeHead(status, { 'x-amzn-errortype': type }).end('{}');
    if (!/^[\w-]{1,64}$/.test(name)) return refuse(400, 'InvalidParameterValueException');
    if ((started.get(name) ?? payload) !== payload) {
      return refuse(409, 'DurableExecutionAlreadyStartedException');
    }
    started.set(name, payload);
    return response.writeHead(202, { 'x-amz-durable-execution-arn': `arn:${name}` }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
    vi.unstubAllEnvs();
  });
  const { port } = server.address() as AddressInfo;
  vi.stubEnv('AWS_ENDPOINT_URL_LAMBDA', `http://127.0.0.1:${port}`);
  vi.stubEnv('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS', 'false');
  vi.stubEnv('AWS_PROFILE', undefined);
  vi.stubEnv('AWS_REGION', 'eu-west-1');
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'local');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'local');
  return started;
}

/** Runs the example, with the Lambda client that the durable SDK brings. */
async function loadExample(): Promise<StartOnce> {
  const blocks = codeBlocks(readFileSync('docs/extras/durable-functions.md', 'utf8'));
  const example = blocks.find(({ code }) => code.includes('function startOnce'));
  const { code } = await transform(example?.code ?? '', { loader: 'ts', format: 'cjs' });
  const module = { exports: {} as { startOnce: StartOnce } };
  new Function('module', 'require', code)(module, createRequire(import.meta.url));
  return module.exports.startOnce;
}

test("the manual's startOnce starts one execution for a key of any form", async () => {
  const started = await startLambda();
  const startOnce = await loadExample();
  const key = `order/ü ${'7'.repeat(200)}`;
  const first = await startOnce(key, { tea: 1 });
  expect(await startOnce(key, { tea: 1 })).toBe(first);
  expect(await startOnce('other', { tea: 2 })).not.toBe(first);
  await expect(startOnce(key, { tea: 3 })).rejects.toMatchObject({
    name: 'DurableExecutionAlreadyStartedException',
  });
  expect([...started.values()]).toEqual(['{"tea":1}', '{"tea":2}']);
});
