import type { ALBResult, APIGatewayProxyResult, APIGatewayProxyResultV2 } from 'aws-lambda';
import { describe, expect, expectTypeOf, test } from 'vitest';
import type { ResponseTo } from '../../../../lib/integrations/http/index.ts';
import { BALANCER, BALANCER_WITH_LISTS, FUNCTION_URL, HTTP_API, REST_API } from './events.ts';
import { counting, mustNotRun, setUp, WAYS } from './set-up.ts';

const COOKIES = ['a=1; Expires=Wed, 01 Jan 2031 00:00:00 GMT', 'b=2'] as const;
const headers = { 'content-type': 'text/csv', vary: 'a, b' };
const SENT = { statusCode: 201, headers, body: 'made', isBase64Encoded: false };
const lists = { 'content-type': ['text/csv'], vary: ['a', 'b'], 'set-cookie': COOKIES };
const work = () => ({
  statusCode: 201,
  headers: { 'content-type': 'text/csv', vary: 'a' },
  multiValueHeaders: lists,
  body: 'made',
});

describe.each([
  ['a REST API', REST_API, { multiValueHeaders: { 'set-cookie': COOKIES } }],
  ['an HTTP API', HTTP_API, { cookies: COOKIES }],
  ['a function URL', FUNCTION_URL, { cookies: COOKIES }],
  [
    'a load balancer',
    BALANCER,
    { headers: { ...headers, 'set-cookie': COOKIES[0], 'Set-cookie': COOKIES[1] } },
  ],
  ['a load balancer with multi-value headers', BALANCER_WITH_LISTS, { multiValueHeaders: lists }],
])('an event of %s', (_, event, own) => {
  test.each(WAYS)('gets from %s only the fields that its sender reads', async (way) => {
    const { send } = setUp(way);
    expect(await send(event, work)).toEqual({ ...SENT, ...own });
    const encoded = { ...event, body: btoa('{ "cents": 5 }'), isBase64Encoded: true };
    const retry = await send(encoded, mustNotRun);
    expect(retry).toMatchObject({ ...SENT, headers: { 'idempotent-replayed': 'true' } });
    expect(JSON.stringify(retry)).not.toContain('b=2');
  });

  test('gets 422 with another body, path, or query', async () => {
    const { send } = setUp('respondOnce');
    await send(event, work);
    const queries = { rawQueryString: 'to=3&to=2' };
    const query =
      'rawQueryString' in event ? queries : { multiValueQueryStringParameters: { to: ['3', '2'] } };
    for (const change of [{ body: '{"cents":6}' }, { path: '/x', rawPath: '/x' }, query]) {
      expect((await send({ ...event, ...change }, mustNotRun)).statusCode).toBe(422);
    }
  });
});

test("two function URLs, whose paths are equal, don't share a response", async () => {
  const { send } = setUp('respondOnce');
  await send(FUNCTION_URL, work);
  const requestContext = { ...FUNCTION_URL.requestContext, domainName: 'other.lambda-url' };
  expect((await send({ ...FUNCTION_URL, requestContext }, work)).statusCode).toBe(422);
});

test('a REST API gets 400 without headers, and with the key twice', async () => {
  const { send } = setUp('respondOnce');
  for (const change of [
    { headers: null, multiValueHeaders: null },
    { multiValueHeaders: { 'Idempotency-Key': ['a', 'k'] } },
  ]) {
    expect((await send({ ...REST_API, ...change }, mustNotRun)).statusCode).toBe(400);
  }
});

test('an event whose body a middleware has parsed is compared by that body', async () => {
  const { send } = setUp('respondOnce');
  const next = counting();
  const statusOf = async (body: object) =>
    (await send({ ...HTTP_API, body, isBase64Encoded: true }, next)).statusCode;
  const statuses = [await statusOf({ a: 1, b: 2 }), await statusOf({ b: 2, a: 1 })];
  expect([...statuses, await statusOf({ a: 2 })]).toEqual([201, 201, 422]);
  expectTypeOf<ResponseTo<typeof REST_API>>().toExtend<APIGatewayProxyResult>();
  expectTypeOf<ResponseTo<typeof HTTP_API>>().toExtend<APIGatewayProxyResultV2>();
  expectTypeOf<ResponseTo<typeof BALANCER>>().toExtend<ALBResult>();
});
