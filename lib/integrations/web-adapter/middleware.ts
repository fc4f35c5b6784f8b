import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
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
  let heldBack: (() => void) | undefined;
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
      const allowClosing = keepOpen(response.req.socket);
      heldBack = () => {
        Reflect.apply(end, response, args);
        allowClosing();
      };
      resolve();
      return response;
    };
  });
  const send = () => {
    const finish = heldBack;
    heldBack = undefined;
    mayWait = false;
    finish?.();
  };
  return { ended, send };
}

/**
 * Postpones the end of a connection until the returned function is called. Express closes it if a
 * route throws after its response, which it takes for sent.
 */
function keepOpen(socket: Socket): () => void {
  const { destroy } = socket;
  let isClosing = false;
  socket.destroy = () => {
    isClosing = true;
    return socket;
  };
  return () => {
    socket.destroy = destroy;
    if (isClosing) socket.destroySoon();
  };
}
