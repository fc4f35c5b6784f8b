import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { SignatureV4 } from '@smithy/signature-v4';
import { Sha256 } from '../../support/system/sha256.ts';

const REGION = 'eu-west-1';
const HOST = `dynamodb.${REGION}.amazonaws.com`;
const CREDENTIALS = { accessKeyId: 'local', secretAccessKey: 'secret', sessionToken: 'token' };

export interface Certificate {
  readonly key: string;
  readonly cert: string;
}

/** Writes a self-signed certificate for DynamoDB's name and this machine, and returns the paths. */
export function createCertificate(folder: string): Certificate {
  const [key, cert] = [join(folder, 'key.pem'), join(folder, 'cert.pem')];
  const kind = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1'.split(' ');
  const others = `subjectAltName=DNS:${HOST},DNS:table.localhost,IP:127.0.0.1`;
  const names = ['-subj', `/CN=${HOST}`, '-addext', others];
  execFileSync('openssl', [...kind, ...names, '-keyout', key, '-out', cert], { stdio: 'pipe' });
  return { key, cert };
}

/** Serves the table at `endpoint` as DynamoDB would: over TLS, and only to signed requests. */
export async function startTlsTable(endpoint: string, { key, cert }: Certificate) {
  const seen = { userAgents: new Set<string | undefined>(), connections: 0 };
  const options = { key: readFileSync(key), cert: readFileSync(cert), keepAliveTimeout: 0 };
  const server = createServer(options, (request, response) => {
    seen.userAgents.add(request.headers['user-agent']);
    forward(request, endpoint).then(
      ({ status, body }) => response.writeHead(status).end(body),
      () => response.destroy(),
    );
  });
  server.on('secureConnection', () => seen.connections++);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    seen,
    variables: variablesFor((server.address() as AddressInfo).port, cert),
    dropConnections: () => server.closeAllConnections(),
    stop: () => server.close().closeAllConnections(),
  };
}

/** What Lambda and the stack set, and what leads a process to the TLS server at `port`. */
export function variablesFor(port: number, cert: string) {
  return {
    HOLDFAST_TABLE: 'coordination',
    AWS_REGION: REGION,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    AWS_SESSION_TOKEN: CREDENTIALS.sessionToken,
    AWS_EC2_METADATA_DISABLED: 'true',
    LOOPBACK_TLS_PORT: `${port}`,
    NODE_EXTRA_CA_CERTS: cert,
    NODE_OPTIONS: `--require "${resolve('test/integration/runtime-client/loopback.cjs')}"`,
  };
}

async function forward(request: IncomingMessage, endpoint: string) {
  const body = await text(request);
  if (request.headers.authorization !== (await sign(request, body))) {
    return { status: 400, body: '{"__type":"InvalidSignatureException","message":"mismatch"}' };
  }
  const headers = { 'x-amz-target': `${request.headers['x-amz-target']}` };
  const response = await fetch(endpoint, { method: 'POST', headers, body });
  return { status: response.status, body: await response.text() };
}

/** Returns the header that the SDK's signer makes for a request. */
async function sign({ headers: given }: IncomingMessage, body: string) {
  const names = /SignedHeaders=([^,]*)/.exec(given.authorization ?? '')?.[1]?.split(';') ?? [];
  const headers = Object.fromEntries(names.map((name) => [name, `${given[name]}`]));
  const date = `${given['x-amz-date']}`.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:');
  const scope = { service: 'dynamodb', region: REGION, credentials: CREDENTIALS };
  const signer = new SignatureV4({ ...scope, sha256: Sha256, applyChecksum: false });
  const request = { method: 'POST', protocol: 'https:', hostname: HOST, path: '/', headers, body };
  return (await signer.sign(request, { signingDate: new Date(date) })).headers.authorization;
}
