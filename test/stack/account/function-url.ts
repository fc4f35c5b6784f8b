import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';

export interface UrlResult {
  readonly statusCode: number;
  readonly headers: Record<string, string>;
  readonly cookies?: string[];
  readonly body: string;
}

/** Does Lambda's part for function URLs. Returns false if the request is for something else. */
export function serveFunctionUrl(
  request: IncomingMessage,
  response: ServerResponse,
  invoke: (name: string, event: object) => Promise<UrlResult>,
): boolean {
  const { url = '', method, headers } = request;
  const [, created] = /functions\/([^/]+)\/url$/.exec(url) ?? [];
  const [, called] = /^\/url\/([^/]+)$/.exec(url) ?? [];
  if (created === undefined && called === undefined) return false;
  void text(request).then(async (body) => {
    if (called === undefined) {
      return response.end(JSON.stringify({ FunctionUrl: `http://${headers.host}/url/${created}` }));
    }
    if (!headers.authorization?.includes('/lambda/aws4_request'))
      return response.writeHead(403).end();
    const requestContext = { http: { method }, authorizer: { iam: { userId: 'operator' } } };
    const result = await invoke(called, { rawPath: '/', headers, body, requestContext });
    const sent = { ...result.headers, 'set-cookie': result.cookies ?? [] };
    return response.writeHead(result.statusCode, sent).end(result.body);
  });
  return true;
}
