import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request as forward, type IncomingMessage } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { type LocalTable, startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { runProcess } from '../../support/system/processes.ts';
import { startWireServer } from '../../support/system/wire-server.ts';
import { createCertificate, startTlsTable } from '../runtime-client/tls-table.ts';

const AUTHORIZATION = `Basic ${btoa('me:s@cret')}`;
const LOCK = ['lock', 'deploy', '--', 'true'];

let program: string;
let folder: string;
let local: LocalTable;
let tls: Awaited<ReturnType<typeof startTlsTable>>;
let secureEndpoint: string;

beforeAll(async () => {
  program = await bundle('tools/cli/main.ts');
  folder = mkdtempSync(join(tmpdir(), 'holdfast-proxy-'));
  local = await startLocalTable();
  await using holdfast = new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
  await holdfast.createTable();
  tls = await startTlsTable(local.endpoint, createCertificate(folder));
  secureEndpoint = `https://127.0.0.1:${tls.variables.LOOPBACK_TLS_PORT}`;
});
afterAll(async () => {
  tls.stop();
  await local.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** A proxy that wants a password, and leads only to this machine. */
async function startProxy({ isSilent = false } = {}) {
  const seen: string[] = [];
  const tunnels: Socket[] = [];
  const admits = ({ method, url, headers }: IncomingMessage) => {
    seen.push(`${method} ${url}`);
    return headers['proxy-authorization'] === AUTHORIZATION;
  };
  const server = createServer((request, response) => {
    const { method, url = '', headers } = request;
    if (!admits(request) || !URL.canParse(url)) return void response.writeHead(407).end();
    const { port, pathname: path } = new URL(url);
    const outgoing = forward({ host: '127.0.0.1', port, path, method, headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
    );
    request.pipe(outgoing).on('error', () => response.destroy());
  });
  server.on('connect', (request, socket: Socket) => {
    tunnels.push(socket.on('error', () => undefined));
    if (!admits(request)) return void socket.end('HTTP/1.1 407 No\r\n\r\n<html>');
    if (isSilent) return;
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    const target = connect(Number(request.url?.split(':')[1]), '127.0.0.1');
    socket.pipe(target.on('error', () => socket.destroy())).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    seen,
    host,
    url: `http://me:s%40cret@${host}`,
    [Symbol.dispose]() {
      for (const socket of tunnels) socket.destroy();
      server.close().closeAllConnections();
    },
  };
}

function run(words: readonly string[], variables: NodeJS.ProcessEnv, file = program) {
  const { NODE_OPTIONS: _, ...aws } = tls.variables;
  const env = { PATH: process.env.PATH, HOME: folder, AWS_ENDPOINT_URL: secureEndpoint };
  return runProcess(process.execPath, [file, ...words], { env: { ...env, ...aws, ...variables } });
}

/** The program may exit before the handshake in a spare tunnel has ended. */
function expectAllTunneled(connections: number, tunnels: readonly string[]): void {
  expect(connections).toBeGreaterThan(0);
  expect(connections).toBeLessThanOrEqual(tunnels.length);
}

it('tunnels HTTPS through the proxy, which the doctor shows without its password', async () => {
  using proxy = await startProxy();
  const before = tls.seen.connections;
  const { code, stdout, stderr } = await run(['doctor'], { HTTPS_PROXY: proxy.url });
  expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' });
  expect(stdout).toMatch(new RegExp(`proxy +HTTPS through http://${proxy.host}, HTTP directly`));
  expect(stdout).not.toContain('cret');
  expectAllTunneled(tls.seen.connections - before, proxy.seen);
  // Its twenty requests share their tunnels.
  expect(proxy.seen.length).toBeLessThan(10);
});

it('sends every plain request to the proxy, unless NO_PROXY names the host', async () => {
  using proxy = await startProxy();
  const plain = { AWS_ENDPOINT_URL: local.endpoint, http_proxy: proxy.url, https_proxy: proxy.url };
  const NO_PROXY = 'example.com, 127.0.0.1';
  expect(await run(LOCK, { ...plain, NO_PROXY })).toMatchObject({ code: 0 });
  expect(await run(LOCK, { https_proxy: proxy.url, NO_PROXY })).toMatchObject({ code: 0 });
  expect(proxy.seen).toEqual([]);
  expect(await run(LOCK, plain)).toMatchObject({ code: 0, stderr: '' });
  expect(proxy.seen.length).toBeGreaterThan(1);
  expect(new Set(proxy.seen)).toEqual(new Set([`POST ${local.endpoint}/`]));
});

it('says that the proxy refuses, and exits in spite of one that never responds', async () => {
  using proxy = await startProxy({ isSilent: true });
  const [refused, unanswered] = await Promise.all([
    run(['verify'], { HTTPS_PROXY: `me:wrong@${proxy.host}` }),
    run(['doctor'], { HTTPS_PROXY: proxy.url }),
  ]);
  expect(refused.stderr).toContain(`the proxy http://${proxy.host} refused it with status 407`);
  expect(refused.code).toBe(125);
  expect(unanswered).toMatchObject({ code: 1, stderr: '' });
});

it('sends the requests of verify --bus for its queue and its rule to the proxy', async () => {
  using proxy = await startProxy();
  // Accepts the queue, the rule and their removal, and has an event at once.
  const services = await startWireServer(() => {
    const MD5OfBody = createHash('md5').update('event').digest('hex');
    const QueueUrl = `${services.client.endpoint}/queue`;
    return { status: 200, body: { QueueUrl, Messages: [{ Body: 'event', MD5OfBody }] } };
  });
  const { endpoint } = services.client;
  const { stdout } = await run(['verify', '--bus', 'bus'], {
    HTTP_PROXY: proxy.url,
    AWS_ENDPOINT_URL: `${endpoint}`,
    AWS_ENDPOINT_URL_DYNAMODB: local.endpoint,
  });
  await services.close();
  expect(stdout).toContain('the release of a lock was announced');
  expect(proxy.seen.filter((line) => line.startsWith(`POST ${endpoint}/`))).toHaveLength(
    services.requests.length,
  );
}, 120_000);

it('fetches the credentials of IAM Identity Center through the proxy', async () => {
  using proxy = await startProxy();
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN } = tls.variables;
  const roleCredentials = {
    accessKeyId: AWS_ACCESS_KEY_ID,
    secretAccessKey: AWS_SECRET_ACCESS_KEY,
    sessionToken: AWS_SESSION_TOKEN,
    expiration: Date.UTC(2100),
  };
  const portal = await startWireServer(() => ({ status: 200, body: { roleCredentials } }));
  const startUrl = `${portal.client.endpoint}`;
  const cache = join(folder, '.aws/sso/cache');
  mkdirSync(cache, { recursive: true });
  writeFileSync(
    join(cache, `${createHash('sha1').update(startUrl).digest('hex')}.json`),
    JSON.stringify({ accessToken: 'token', expiresAt: '2100-01-01T00:00:00Z' }),
  );
  const role = 'sso_region=eu-west-1\nsso_account_id=123456789012\nsso_role_name=deploy';
  writeFileSync(join(folder, '.aws/config'), `[profile sso]\nsso_start_url=${startUrl}\n${role}`);
  const variables = { HTTP_PROXY: proxy.url, AWS_ENDPOINT_URL_SSO: startUrl };
  const result = await run(['--profile', 'sso', ...LOCK], variables);
  await portal.close();
  expect(result).toMatchObject({ code: 0 });
  expect(proxy.seen).toEqual([expect.stringContaining(`GET ${startUrl}/federation/credentials`)]);
});

it("runs the manual's recipe for programs behind a proxy", async () => {
  using proxy = await startProxy();
  const page = readFileSync('docs/reference/options.md', 'utf8');
  const [, recipe = ''] = /## Behind a proxy.*?```typescript\n(.*?)```/s.exec(page) ?? [];
  const use = `for (let i = 0; i < 10; i += 1) await holdfast.lock('a').using(() => {});
await holdfast.close();`;
  const source = recipe.replace("'holdfast'", "'../lib/index.ts'");
  writeFileSync('.build/proxy-recipe.ts', `${source}${use}`);
  const file = await bundle('.build/proxy-recipe.ts', { output: 'proxy-recipe.mjs' });
  const AWS_ENDPOINT_URL = secureEndpoint.replace('127.0.0.1', 'table.localhost');
  const variables = { HOLDFAST_TABLE: 'coordination', HTTPS_PROXY: proxy.url, AWS_ENDPOINT_URL };
  const before = tls.seen.connections;
  expect(await run([], variables, file)).toMatchObject({ code: 0 });
  expect(proxy.seen.length).toBeLessThan(10);
  expectAllTunneled(tls.seen.connections - before, proxy.seen);
});
