import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Holdfast } from '../../api/holdfast.ts';
import { holdsOf } from '../../hold/holds.ts';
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
  const holds = holdsOf(runtimeOf(holdfast));
  return (request, response, next) => {
    const context = findContext(holdfast, request.headers);
    if (context === undefined) return next();
    const { ended, broken, send } = holdBack(response);
    const awaitReleases = async () => {
      await broken;
      await Promise.all(holds.ofInvocation().map((hold) => hold.whenReleased()));
    };
    const serve = holdfast.handler(() => {
      next();
      return Promise.race([ended, awaitReleases()]);
    });
    serve(undefined, context).finally(send).catch(next);
  };
}

interface HeldResponse {
  /** Resolves when the route is done with it. A client that leaves doesn't stop the route. */
  readonly ended: Promise<void>;
  /** Resolves when it was cut off in such a way that the route may never end it. */
  readonly broken: Promise<void>;
  send(): void;
}

/** Delays the end of a response until `send`. */
function holdBack(response: ServerResponse): HeldResponse {
  const end = response.end;
  const { socket } = response.req;
  let mayWait = true;
  let heldBack: (() => void) | undefined;
  // A route may await the end of a stream under a hold, and each would wait for the other.
  response.once('pipe', () => {
    mayWait = false;
  });
  const closed = new Promise<void>((resolve) => response.once('close', resolve));
  const broken = new Promise<void>((resolve) => {
    response.once('close', () => {
      const hasClientLeft = socket.readableEnded || socket.errored !== null;
      if (!(mayWait && hasClientLeft)) resolve();
    });
  });
  const ended = new Promise<void>((resolve) => {
    response.end = (...args: unknown[]) => {
      if (heldBack !== undefined) return response;
      const isAwaited = response.headersSent || typeof args.at(-1) === 'function';
      if (!mayWait || isAwaited) {
        resolve(closed);
        return Reflect.apply(end, response, args);
      }
      // Sends nothing yet, but shows later middleware that the request has its response.
      response.writeHead(response.statusCode);
      const allowClosing = keepOpen(socket);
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
  return { ended, broken, send };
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
