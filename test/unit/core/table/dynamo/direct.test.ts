import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { Agent, createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { DynamoDBClient, type DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { SignatureV4 } from '@smithy/signature-v4';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { Attempt, type HttpRequest } from '../../../../../lib/core/table/dynamo/attempt.ts';
import { DirectRequests } from '../../../../../lib/core/table/dynamo/direct.ts';
import { DynamoEngine } from '../../../../../lib/core/table/dynamo/engine.ts';
import { yieldToEventLoop } from '../../../../../lib/core/util/event-loop.ts';
import { scopeOf, signatureOf } from '../../../../../lib/core/util/signature.ts';
import { propertySeed } from '../../../../support/runner/seed.ts';
import { Sha256 } from '../../../../support/system/sha256.ts';
import {
  clientFor,
  serviceError,
  startWireServer,
  type WireRequest,
  type WireResponse,
} from '../../../../support/system/wire-server.ts';

/** Requests sent without the SDK's client. Only the first request of a process goes through it. */

const read = { table: 'items', key: { id: { S: 'a' } }, consistent: true };
const insert = { kind: 'put', table: 'items', item: { id: { S: 'a' } } } as const;

async function serve(respond: (request: WireRequest) => WireResponse) {
  const server = await startWireServer(respond);
  onTestFinished(() => server.close());
  return server;
}

function open(client: DynamoDBClient | DynamoDBClientConfig): DynamoEngine {
  const engine = new DynamoEngine({ client });
  onTestFinished(() => engine.close());
  return engine;
}

function signingDateOf({ headers }: HttpRequest): Date {
  return new Date(String(headers['x-amz-date']).replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));
}

test("a signature matches AWS's own test suite", () => {
  const scope = scopeOf(Date.UTC(2015, 7, 30, 12, 36), 'us-east-1', 'service');
  const headers = 'host:example.amazonaws.com\nx-amz-date:20150830T123600Z\n';
  const nothing = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';
  const request = `POST\n/\n\n${headers}\nhost;x-amz-date\n${nothing}`;
  expect(signatureOf(request, scope, 'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY')).toBe(
    '5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b',
  );
});

test.each([undefined, '', 'a+token/='])(
  "requests are signed as the SDK's signer does: %s",
  async (sessionToken) => {
    const credentials = {
      accessKeyId: 'id',
      secretAccessKey: 'secret',
      ...(sessionToken !== undefined && { sessionToken }),
    };
    const region = 'eu-west-1';
    const signer = new SignatureV4({
      ...{
        credentials,
        region,
        service: 'dynamodb',
        sha256: Sha256 as never,
        applyChecksum: false,
      },
    });
    let checked = 0;
    const engine = open({
      region,
      credentials,
      requestHandler: {
        async handle(request: HttpRequest) {
          const { authorization, 'user-agent': _, ...headers } = request.headers;
          expect('x-amz-security-token' in headers).toBe(Boolean(sessionToken));
          const signingDate = signingDateOf(request);
          const unsigned: HttpRequest = { ...request, headers };
          const signed = (await signer.sign(unsigned, { signingDate })) as HttpRequest;
          if (!('x-amz-content-sha256' in headers)) {
            expect(authorization).toBe(signed.headers.authorization);
            checked += 1;
          }
          return { response: { statusCode: 200, headers: {}, body: new Blob(['{}']).stream() } };
        },
      },
    });
    await engine.get(read);
    const property = fc.property(fc.string(), async (text) => {
      const S = `${text}\u{1F600}`;
      expect(await engine.write({ ...insert, item: { id: { S } } })).toEqual({ kind: 'applied' });
    });
    await fc.assert(property, { seed: propertySeed(), numRuns: 100 });
    expect(checked).toBe(100);
  },
);

test("any path and any header value are signed as the SDK's signer does", async () => {
  const textOf = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units) });
  const paths = textOf(...`//..a~!*'():@+=,;&$é `, '%20', '%2F').map((path) => `/${path}`);
  const values = textOf(...'  \t\n\u00a0a+/=');
  const scope = { region: 'eu-west-1', service: 'dynamodb' };
  const property = fc.property(paths, values, values, async (path, host, sessionToken) => {
    const credentials = { accessKeyId: 'id', secretAccessKey: 'secret', sessionToken };
    const address = { method: 'POST', protocol: 'https:', hostname: 'table', path };
    const route = { ...scope, request: { ...address, headers: { host } } as HttpRequest };
    const sent: HttpRequest[] = [];
    const handle = async (request: HttpRequest) => {
      sent.push(request);
      return { response: { statusCode: 200, headers: {}, body: new Blob(['{}']).stream() } };
    };
    const attempt = new Attempt(undefined);
    await new DirectRequests().call('Get', {}, route, credentials, { handle }, attempt);
    const [request] = sent as [HttpRequest];
    const { authorization, ...headers } = request.headers;
    const sha256 = Sha256 as never;
    const signer = new SignatureV4({ ...scope, credentials, sha256, applyChecksum: false });
    const signingDate = signingDateOf(request);
    const unsigned: HttpRequest = { ...request, headers };
    const signed = (await signer.sign(unsigned, { signingDate })) as HttpRequest;
    expect(authorization).toBe(signed.headers.authorization);
  });
  await fc.assert(property, { seed: propertySeed(), numRuns: 200 });
});

test('values arrive unchanged: names, bytes and numbers of 38 digits', async () => {
  const item =
    '{"__proto__":{"S":"p"},"B":{"B":"AP8="},"n":{"N":"12345678901234567890123456789012345678"}}';
  const server = await serve(() => ({ status: 200, body: `{"Item":${item}}` }));
  const engine = open(server.client);
  await engine.get(read);
  const respond = await engine.get(read);
  if (respond.kind !== 'found') throw new Error(respond.kind);
  expect(Object.keys(respond.item)).toEqual(['__proto__', 'B', 'n']);
  expect(respond.item.B).toEqual({ B: new Uint8Array([0, 255]) });
  await engine.write({ ...insert, item: respond.item });
  expect(server.requests.at(-1)?.body).toContain(`"Item":${item}`);
});

test('expired credentials are replaced for the next request', async () => {
  const keys = ['first', 'second', 'third'];
  let fetched = 0;
  const credentials = async () => {
    fetched += 1;
    return { accessKeyId: keys[fetched - 1] ?? 'none', secretAccessKey: 'secret' };
  };
  let valid = 'first';
  const server = await serve(({ accessKeyId }) =>
    accessKeyId === valid ? { status: 200, body: {} } : serviceError('ExpiredTokenException'),
  );
  const engine = open({ ...server.client, credentials });
  for (valid of ['first', 'second', 'third']) {
    if (valid !== 'first') {
      expect(await engine.get(read)).toMatchObject({ failure: { reason: 'access-denied' } });
    }
    // Once through the client, then directly again.
    for (const _ of [1, 2]) expect(await engine.get(read)).toMatchObject({ kind: 'missing' });
  }
  expect(fetched).toBe(3);
});

test("requests are dated by the service's clock, however wrong ours is", async () => {
  const serviceMs = Date.UTC(2030, 0, 1, 12);
  const dates: unknown[] = [];
  const engine = open({
    ...clientFor(0),
    requestHandler: {
      async handle({ headers }: HttpRequest) {
        dates.push(headers['x-amz-date']);
        const body = new Blob(['{}']).stream();
        const date = new Date(serviceMs).toUTCString();
        return { response: { statusCode: 200, headers: { date }, body } };
      },
    },
  });
  for (const _ of [1, 2]) await engine.get(read);
  expect(dates[1]).toMatch(/^20300101T1200\d\dZ$/);
});

test('a client that is mocked later is used from then on', async () => {
  const server = await serve(() => ({ status: 200, body: {} }));
  const client = new DynamoDBClient(server.client);
  const engine = open(client);
  for (const _ of [1, 2]) expect(await engine.get(read)).toMatchObject({ kind: 'missing' });
  const { send } = client;
  client.send = async () => ({ Item: read.key });
  expect(await engine.get(read)).toMatchObject({ kind: 'found' });
  expect(server.requests).toHaveLength(2);
  client.send = send;
  expect(await engine.get(read)).toMatchObject({ kind: 'missing' });
  client.destroy();
});

test('requests go through the proxy of the client', async () => {
  const hosts: unknown[] = [];
  const proxy = createServer((request, response) => {
    hosts.push(request.headers.host);
    response.end('{}');
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const { port } = proxy.address() as AddressInfo;
  const httpAgent = new Agent();
  httpAgent.createConnection = () => connect(port, '127.0.0.1');
  const endpoint = 'http://dynamodb.invalid:8000';
  const engine = open({ ...clientFor(0), endpoint, requestHandler: { httpAgent } });
  for (const _ of [1, 2]) expect(await engine.get(read)).toMatchObject({ kind: 'missing' });
  expect(hosts).toEqual(['dynamodb.invalid:8000', 'dynamodb.invalid:8000']);
  proxy.close();
});

// There is no control, because the agent of Node 26.15 also notices that by itself.
test('a connection that the server has just closed is not used', async () => {
  const server = createServer((_, response) => response.end('{}')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = new DynamoDBClient(clientFor((server.address() as AddressInfo).port));
  const engine = open(client);
  for (let round = 0; round < 20; round += 1) {
    expect(await engine.write(insert)).toMatchObject({ kind: 'applied' });
    await yieldToEventLoop();
    server.closeIdleConnections();
  }
  client.destroy();
  server.close();
});

test('each request is published on the diagnostics channel', async () => {
  const server = await serve(({ number }) =>
    number === 0 ? { status: 200, body: {} } : serviceError('ConditionalCheckFailedException'),
  );
  const engine = open(server.client);
  const heard: unknown[] = [];
  const listen = (message: unknown) => heard.push(message);
  subscribe('holdfast:request', listen);
  await engine.get(read);
  await engine.write(insert);
  unsubscribe('holdfast:request', listen);
  await engine.get(read);
  const common = { table: 'items', durationMs: expect.any(Number) };
  expect(heard.slice(0, 2)).toEqual([
    { ...common, operation: 'get', outcome: 'answered' },
    { ...common, operation: 'put', outcome: 'refused' },
  ]);
});

test('an abort ends the wait for the rest of a response', async () => {
  const server = await serve(({ number }) => {
    const headers: Record<string, string> = number === 0 ? {} : { 'content-length': '100' };
    return { status: 200, body: '{}', headers };
  });
  const engine = open(server.client);
  await engine.write(insert);
  const signal = AbortSignal.timeout(50);
  expect(await engine.write(insert, { signal })).toMatchObject({
    kind: 'unknown',
    failure: { reason: 'aborted' },
  });
});
