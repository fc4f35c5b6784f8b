/**
 * One request as each sender passes it to Lambda, with the fields of the sample events in AWS's
 * guides to API Gateway, function URLs, and Application Load Balancers. The types check them.
 */
import type {
  ALBEvent,
  APIGatewayProxyEvent,
  APIGatewayProxyEventV2,
  LambdaFunctionURLEvent,
} from 'aws-lambda';

const ACCOUNT = '123456789012';
const BODY = '{"cents":5}';
const DOMAIN = 'abc123.execute-api.us-east-1.amazonaws.com';
const HEADERS = { 'content-type': 'application/json', 'idempotency-key': 'k' };
const LISTS = { 'content-type': ['application/json'], 'idempotency-key': ['k'] };
const http = {
  method: 'POST',
  path: '/pay',
  protocol: 'HTTP/1.1',
  sourceIp: '192.0.2.1',
  userAgent: 'agent',
};

export const REST_API: APIGatewayProxyEvent = {
  resource: '/{proxy+}',
  path: '/pay',
  httpMethod: 'POST',
  // A REST API keeps the client's spelling.
  headers: { Host: DOMAIN, 'Content-Type': 'application/json', 'Idempotency-Key': 'k' },
  multiValueHeaders: { Host: [DOMAIN], 'Idempotency-Key': ['k'] },
  queryStringParameters: { to: '2' },
  multiValueQueryStringParameters: { to: ['1', '2'] },
  pathParameters: { proxy: 'pay' },
  stageVariables: null,
  requestContext: {
    accountId: ACCOUNT,
    apiId: 'abc123',
    authorizer: null,
    domainName: DOMAIN,
    httpMethod: 'POST',
    identity: { sourceIp: http.sourceIp } as APIGatewayProxyEvent['requestContext']['identity'],
    path: '/prod/pay',
    protocol: 'HTTP/1.1',
    requestId: 'id',
    requestTimeEpoch: 1_583_349_317_135,
    resourceId: 'id',
    resourcePath: '/{proxy+}',
    stage: 'prod',
  },
  body: BODY,
  isBase64Encoded: false,
};

export const HTTP_API: APIGatewayProxyEventV2 = {
  version: '2.0',
  routeKey: 'POST /pay',
  rawPath: '/pay',
  rawQueryString: 'to=1&to=2',
  cookies: ['theme=dark'],
  headers: { ...HEADERS, host: DOMAIN },
  queryStringParameters: { to: '1,2' },
  requestContext: {
    accountId: ACCOUNT,
    apiId: 'abc123',
    domainName: DOMAIN,
    domainPrefix: 'abc123',
    http,
    requestId: 'id',
    routeKey: 'POST /pay',
    stage: '$default',
    time: '12/Mar/2020:19:03:58 +0000',
    timeEpoch: 1_583_348_638_390,
  },
  body: BODY,
  isBase64Encoded: false,
};

export const FUNCTION_URL: LambdaFunctionURLEvent = {
  ...HTTP_API,
  routeKey: '$default',
  requestContext: {
    ...HTTP_API.requestContext,
    domainName: 'abc123.lambda-url.us-east-1.on.aws',
    routeKey: '$default',
  },
};

const balanced = {
  requestContext: {
    elb: { targetGroupArn: `arn:aws:elasticloadbalancing:us-east-1:${ACCOUNT}:targetgroup/a/1` },
  },
  httpMethod: 'POST',
  path: '/pay',
  body: BODY,
  isBase64Encoded: false,
};

export const BALANCER: ALBEvent = {
  ...balanced,
  queryStringParameters: { to: '2' },
  headers: HEADERS,
};

export const BALANCER_WITH_LISTS: ALBEvent = {
  ...balanced,
  multiValueQueryStringParameters: { to: ['1', '2'] },
  multiValueHeaders: LISTS,
};
