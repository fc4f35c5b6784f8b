import { getEventListeners, once } from 'node:events';
import { createServer } from 'node:http';
import { Agent } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Attempt } from '../../../../../lib/core/table/dynamo/attempt.ts';
import { EnvironmentSender } from '../../../../../lib/core/table/dynamo/environment.ts';
import { startWireServer } from '../../../../support/system/wire-server.ts';

/** Environment variables that Lambda sets. */
const FUNCTION = {
  AWS_LAMBDA_FUNCTION_NAME: 'photos',
  AWS_REGION: 'eu-west-1',
  AWS_ACCESS_KEY_ID: 'first',
  AWS_SECRET_ACCESS_KEY: 'secret',
  AWS_SESSION_TOKEN: 'token',
};
const input = { TableName: 'items', Key: { id: { S: 'a' } } };
const get = { operation: 'get', table: 'items', input } as const;

/** Replaces the way to open connections to DynamoDB during a test. */
function connectBy(createConnection: (options: { host: string; port: number }) => Socket): void {
  const original = (Agent.prototype as unknown as Record<string, unknown>).createConnection;
  Object.assign(Agent.prototype, { createConnection });
  onTestFinished(() => void Object.assign(Agent.prototype, { createConnection: original }));
}

test('a function finds DynamoDB by its environment, even if that changes', async () => {
  const server = await startWireServer(() => ({ status: 200, body: { Item: input.Key } }));
  const { port } = new URL(String(server.client.endpoint));
  const hosts: unknown[] = [];
  connectBy((options) => {
    hosts.push(`${options.host}:${options.port}`);
    return connect(Number(port), '127.0.0.1');
  });
  onTestFinished(() => server.close());
  const environment: Record<string, string> = { ...FUNCTION };
  const sender = EnvironmentSender.by(environment);
  expect(await sender?.send(get, new Attempt(undefined))).toEqual({ Item: input.Key });
  environment.AWS_ACCESS_KEY_ID = 'second';
  await sender?.send(get, new Attempt(undefined));
  sender?.close();
  expect(server.requests.map(({ accessKeyId }) => accessKeyId)).toEqual(['first', 'second']);
  expect(hosts).toEqual(['dynamodb.eu-west-1.amazonaws.com:443']);
});

test('a signal ends the request under way, and keeps no listener of an earlier one', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  connectBy(() => connect((server.address() as AddressInfo).port, '127.0.0.1'));
  const sender = EnvironmentSender.by(FUNCTION);
  const caller = new AbortController();
  server.once('request', (_, response) => response.end('{}'));
  await sender?.send(get, new Attempt(caller.signal));
  await expect.poll(() => getEventListeners(caller.signal, 'abort')).toEqual([]);

  const sent = sender?.send(get, new Attempt(caller.signal));
  const [, response] = await once(server, 'request');
  caller.abort();
  await Promise.all([expect(sent).rejects.toThrow('hang up'), once(response, 'close')]);
});

test('a connection attempt times out with nothing sent', async () => {
  // The DNS lookup never ends.
  connectBy(({ host, port }) => connect({ host, port, lookup: () => {} }));
  const sender = EnvironmentSender.by(FUNCTION);
  const sent = sender?.send(get, new Attempt(undefined));
  await expect(sent).rejects.toMatchObject({ syscall: 'connect' });
});

test.each([
  { AWS_LAMBDA_FUNCTION_NAME: undefined },
  { AWS_ACCESS_KEY_ID: undefined },
  { AWS_REGION: 'cn-north-1' },
  { AWS_REGION: 'us-iso-east-1' },
  { AWS_PROFILE: 'photos' },
  { AWS_ENDPOINT_URL_DYNAMODB: 'http://localhost:8000' },
  { AWS_USE_FIPS_ENDPOINT: 'true' },
  { AWS_ACCOUNT_ID_ENDPOINT_MODE: 'required' },
])('the SDK sends the request with %o', (change) => {
  expect(EnvironmentSender.by(FUNCTION)).toBeDefined();
  expect(EnvironmentSender.by({ ...FUNCTION, ...change })).toBeUndefined();
});

test('the id of the account does not load the SDK', () => {
  expect(EnvironmentSender.by({ ...FUNCTION, AWS_ACCOUNT_ID: '123456789012' })).toBeDefined();
});

test.each([FUNCTION, { AWS_REGION: 'eu-west-1' }])(
  'the SDK sends the request if Deno refuses to list the environment: %#',
  (variables) => {
    const ownKeys = () => {
      throw new Error('Requires env access');
    };
    expect(EnvironmentSender.by(new Proxy(variables, { ownKeys }))).toBeUndefined();
  },
);
