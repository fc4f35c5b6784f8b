import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Holdfast } from '../../api/holdfast.ts';
import { runtimeOf } from '../../runtime/runtime.ts';
import { findContext } from './invocation.ts';

/**
 * Returns middleware for Express that makes each request an invocation, as in
 * {@link Holdfast.handler}. The invocation ends with the response. Lambda freezes the process once
 * that is sent, so it waits until the request's holds are released, unless it is streamed.
 * Outside Lambda, the middleware does nothing.
 *
 * @throws `invalid-argument`
 *
 * @example
 * ```ts
 * app.use(webAdapter(holdfast));
 * ```
 */
export function webAdapter(
  holdfast: Holdfast,
): (request: IncomingMessage, response: ServerResponse, next: (error?: unknown) => void) => void {
  // Fails at the start, and not in each request, if this is no instance.
  runtimeOf(holdfast);
  return (request, response, next) => {
    const context = findContext(holdfast, request.headers);
    if (context === undefined) return next();
    const { ended, send } = holdBack(response);
    const serve = holdfast.handler(() => {
      next();
      return ended;
    });
    serve(undefined, context).finally(send).catch(next);
  };
}

/** Delays the end of a response until `send`. `ended` resolves when the route is done with it. */
function holdBack(response: ServerResponse): { ended: Promise<void>; send(): void } {
  const end = response.end;
  let mayWait = true;
  let heldBack: unknown[] | undefined;
  const ended = new Promise<void>((resolve) => {
    response.once('close', resolve);
    // A route may await the end of a stream under a hold, and each would wait for the other.
    response.once('pipe', () => {
      mayWait = false;
    });
    response.end = (...args: unknown[]) => {
      if (heldBack !== undefined) return response;
      const isAwaited = response.headersSent || typeof args.at(-1) === 'function';
      if (!mayWait || isAwaited) return Reflect.apply(end, response, args);
      // Sends nothing yet, but shows later middleware that the request has its response.
      response.writeHead(response.statusCode);
      heldBack = args;
      resolve();
      return response;
    };
  });
  const send = () => {
    const args = heldBack;
    heldBack = undefined;
    mayWait = false;
    if (args !== undefined) Reflect.apply(end, response, args);
  };
  return { ended, send };
}
