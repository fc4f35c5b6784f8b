/** Lets a handler's threads call functions of the test, which stand in for outside services. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

/** Each function takes and returns JSON. One for an AWS client has the name of its operation. */
export type Services = Readonly<Record<string, (input: never) => unknown>>;

/** Declares `callService(name, input, signal)` in a handler. */
export const SERVICE_CLIENT = `
  async function callService(name, input = null, signal) {
    const request = { method: 'POST', body: JSON.stringify(input), signal };
    const response = await fetch(process.env.SERVICE_URL + '/' + name, request);
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) ?? undefined;
  }`;

/** Serves until the end of the test, and returns its address. */
export async function startStandIn(services: Services): Promise<string> {
  const server = createServer(async (request, response) => {
    const name = String(request.headers['x-amz-target'] ?? request.url).replace(/.*[./]/, '');
    try {
      const service = services[name];
      if (service === undefined) throw new Error(`the test has no service ${name}`);
      response.end(JSON.stringify(service((await json(request)) as never) ?? null));
    } catch (error) {
      response.writeHead(400).end(String(error));
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
