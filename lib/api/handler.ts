import { holdsOf } from '../hold/holds.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { type InvocationContext, isContext } from '../table/invocation.ts';
import { ClosedError, InvalidArgumentError } from '../util/errors.ts';
import { warn } from '../util/warn.ts';

const USE_DURABLY = "use usingDurably() from 'holdfast/durable', or release it within one step";

/** Makes each call of a Lambda handler an invocation of the instance. */
export function wrapHandler<Event, Result, Context, Rest extends unknown[]>(
  runtime: Runtime,
  handler: (event: Event, context: Context, ...rest: Rest) => Result,
): (event: Event, context: Context, ...rest: Rest) => Promise<Awaited<Result>> {
  if (typeof handler !== 'function') {
    throw new InvalidArgumentError('handler', 'a function', handler);
  }
  const wrapped = (event: Event, context: Context, ...rest: Rest) => {
    const call = async (): Promise<Awaited<Result>> => {
      const result = await handler(event, context, ...rest);
      const failure = isSuspension(event, result) ? refuseSuspension(runtime) : undefined;
      return (failure ?? result) as Awaited<Result>;
    };
    // A handler that streams its response gets the stream second, and the context third.
    const lambdaContext = ([context, ...rest].find(isContext) ?? context) as InvocationContext;
    return runtime.client.invocations.run(lambdaContext, call, runtime.closeTimeoutMs);
  };
  // `streamifyResponse` marks a handler with symbols. Without them, Lambda passes no stream.
  const marks = Object.getOwnPropertySymbols(handler).map((key) => [
    key,
    Reflect.get(handler, key),
  ]);
  return Object.assign(wrapped, Object.fromEntries(marks));
}

/** True if a durable execution ends this invocation, to be replayed in a later one. */
function isSuspension(event: unknown, result: unknown): boolean {
  const { DurableExecutionArn: arn } = (event ?? {}) as { DurableExecutionArn?: unknown };
  return arn !== undefined && (result as { Status?: unknown } | undefined)?.Status === 'PENDING';
}

/**
 * Returns the result that fails an execution which has suspended under a hold. An error would only
 * make Lambda replay it, after others have had the lock.
 */
function refuseSuspension(runtime: Runtime): object | undefined {
  const holds = holdsOf(runtime).ofInvocation();
  if (holds.length === 0) return undefined;
  const names = holds.map(({ name }) => name).join(', ');
  const message = `the durable execution has suspended while it held ${names}: ${USE_DURABLY}`;
  const suspended = holds.filter(({ callback }) => callback?.isUnderWay);
  // Without a callback, it may only have been forgotten in a step that is over.
  if (suspended.length === 0) return void warn('HOLDFAST_SUSPENDED', message);
  const error = new ClosedError(message);
  for (const hold of suspended) hold.leaveToLease(error);
  return { Status: 'FAILED', Error: { ErrorType: error.name, ErrorMessage: message } };
}
