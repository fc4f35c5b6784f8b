import { once } from 'node:events';
import {
  createServer,
  request as forward,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import type { DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';

/** A request as received by the server. */
export interface WireRequest {
  /** Counted from 0. */
  readonly number: number;
  /** For example `UpdateItem`. */
  readonly operation: string;
  readonly body: string;
  /** Access key that signed it. */
  readonly accessKeyId: string | undefined;
}

export type WireResponse =
  | {
      readonly status: number;
      readonly body: string | object;
      readonly headers?: Readonly<Record<string, string>>;
    }
  /** Closes the connection without a response. */
  | 'cut'
  /** Never responds. */
  | 'silence';

export interface WireServer {
  readonly client: DynamoDBClientConfig;
  readonly requests: readonly WireRequest[];
  close(): Promise<void>;
}

/** Starts a server with DynamoDB's protocol that responds, or fails to, as a test decides. */
export async function startWireServer(
  reply: (request: WireRequest) => WireResponse | Promise<WireResponse>,
): Promise<WireServer> {
  const requests: WireRequest[] = [];
  const respond = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    const request = await received(incoming, requests.length);
    requests.push(request);
    const chosen = await reply(request);
    if (chosen === 'cut') incoming.socket.destroy();
    else if (chosen !== 'silence') send(response, chosen);
  };
  const server = createServer((incoming, response) =>
    respond(incoming, response).catch((error: unknown) => {
      // A client can leave within a request, and a test's table can stop while one is passed on.
      if (!incoming.socket.destroyed) throw error;
    }),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    client: clientFor((server.address() as AddressInfo).port),
    requests,
    async close() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

export function clientFor(port: number): DynamoDBClientConfig {
  return {
    endpoint: `http://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: { accessKeyId: 'unit', secretAccessKey: 'unit' },
  };
}

/** An error of DynamoDB in its wire format. */
export function serviceError(name: string, message = 'in words', status = 400): WireResponse {
  const __type = `com.amazonaws.dynamodb.v20120810#${name}`;
  return { status, body: { __type, message } };
}

/** Forwards a request to a real engine, and returns its response. */
export async function passOn(
  { client }: { readonly client: DynamoDBClientConfig },
  { operation, body }: WireRequest,
): Promise<WireResponse> {
  const outgoing = forward(String(client.endpoint), {
    method: 'POST',
    headers: {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      'x-amz-date': '20260101T000000Z',
      authorization:
        'AWS4-HMAC-SHA256 Credential=unit/20260101/us-east-1/dynamodb/aws4_request, ' +
        'SignedHeaders=host, Signature=0',
    },
  });
  outgoing.end(body);
  const [incoming] = (await once(outgoing, 'response')) as [IncomingMessage];
  return { status: incoming.statusCode ?? 0, body: await readText(incoming) };
}

async function received(incoming: IncomingMessage, number: number): Promise<WireRequest> {
  const target = String(incoming.headers['x-amz-target']);
  const accessKeyId = /Credential=([^/]+)/.exec(incoming.headers.authorization ?? '')?.[1];
  const operation = target.split('.')[1] ?? '';
  return { number, operation, accessKeyId, body: await readText(incoming) };
}

function send(response: ServerResponse, reply: Extract<WireResponse, object>): void {
  const body = typeof reply.body === 'string' ? reply.body : JSON.stringify(reply.body);
  response.writeHead(reply.status, {
    'content-type': 'application/x-amz-json-1.0',
    ...reply.headers,
  });
  response.end(body);
}
