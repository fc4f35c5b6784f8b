import type { Engine } from '../../../lib/core/table/engine.ts';
import type { SocketPool } from '../../../lib/core/table/socket-pool.ts';
import { intercept } from '../../../lib/testing/intercept.ts';

/**
 * Puts a pool of sockets before an engine. As with Node's agent, further requests wait in order of
 * arrival. The library sees the pool, and so queues its calls and counts iterations of the event
 * loop.
 */
export function withSockets(engine: Engine, sockets: number): Engine & { socketPool: SocketPool } {
  const waiting: (() => void)[] = [];
  let free = sockets;
  const pooled = intercept(engine, async (_, send) => {
    if (free > 0) free -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await send();
    } finally {
      const next = waiting.shift();
      if (next === undefined) free += 1;
      else next();
    }
  });
  return { ...pooled, socketPool: { sockets, hasUnsent: () => waiting.length > 0 } };
}
