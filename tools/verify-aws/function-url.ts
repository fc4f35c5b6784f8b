import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Lambda } from '@aws-sdk/client-lambda';
import { repeatIfSpoiled, SpoiledError } from '../admin/verify/faults.ts';
import { broken, type Finding, holds } from '../admin/verify/finding.ts';
import type { Deployment } from './deployment.ts';

interface UrlResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Sends a request twice through a function URL, and then another request with its key. */
export async function checkFunctionUrl(deployment: Deployment): Promise<Finding> {
  const lambda = new Lambda(deployment.clientConfig);
  // Not part of the stack, whose deployment would fail in a Region without function URLs. Lambda
  // deletes the URL with its function.
  const config = { FunctionName: deployment.outputs.Finisher };
  const { FunctionUrl } = await lambda
    .createFunctionUrlConfig({ ...config, AuthType: 'AWS_IAM' })
    .catch((error: Error) => {
      if (error.name !== 'ResourceConflictException') throw error;
      return lambda.getFunctionUrlConfig(config);
    });
  const url = new URL(`${FunctionUrl}`);
  return repeatIfSpoiled(deployment.clock, () =>
    judgeRetry((key, body) => post(lambda, url, { key, body, signal: deployment.signal })),
  );
}

async function judgeRetry(
  send: (key: string, body: string) => Promise<UrlResponse>,
): Promise<Finding> {
  const key = crypto.randomUUID();
  const first = await send(key, '{"cents":5}');
  if (first.statusCode !== 201) return broken(`the first request got ${first.statusCode}`);
  if (first.headers['set-cookie'] !== 'seen=1') return broken('the first response set no cookie');
  const { statusCode, headers, body } = await send(key, '{ "cents": 5 }');
  if (statusCode !== 201 || body !== first.body) return broken('the retry got another response');
  if (headers['idempotent-replayed'] !== 'true') return broken('the replay is not marked');
  if ('set-cookie' in headers) return broken('the replay set a cookie');
  const other = await send(key, '{"cents":6}');
  if (other.statusCode !== 422) return broken(`another body got ${other.statusCode}, and not 422`);
  return holds('a retry got the first response without its cookie, and another body got 422');
}

/** Uses the client's signer and connection, and so its credentials, its proxy, and its timeout. */
async function post(
  lambda: Lambda,
  url: URL,
  { key, body, signal }: { key: string; body: string; signal: AbortSignal },
): Promise<UrlResponse> {
  const { protocol, hostname, host, port, pathname: path } = url;
  const length = `${Buffer.byteLength(body)}`;
  const headers = {
    host,
    'content-type': 'application/json',
    'content-length': length,
    'idempotency-key': key,
  };
  const request = {
    method: 'POST',
    protocol,
    hostname,
    path,
    headers,
    body,
    ...(port && { port: Number(port) }),
  };
  const signed = await (await lambda.config.signer()).sign(request);
  try {
    const { response } = await lambda.config.requestHandler.handle(signed, { abortSignal: signal });
    const received = { ...response, body: await text(response.body as Readable) };
    if (received.statusCode < 500 && received.statusCode !== 429) return received;
    throw new Error(`the function URL responded with ${received.statusCode}`);
  } catch (error) {
    throw new SpoiledError(String(error));
  }
}
