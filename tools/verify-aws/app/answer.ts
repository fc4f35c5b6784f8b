import type { LambdaFunctionURLEventWithIAMAuthorizer as Request } from 'aws-lambda';
import type { Holdfast } from 'holdfast';
import { respondOnce } from 'holdfast/http';

export type { Request };

/** Answers a request of a function URL with a body that no second run would repeat. */
export function answer(holdfast: Holdfast, request: Request) {
  const work = () => ({ statusCode: 201, cookies: ['seen=1'], body: crypto.randomUUID() });
  const caller = request.requestContext.authorizer.iam.userId;
  return respondOnce(holdfast, request, work, { caller, timeoutMs: 20_000 });
}
