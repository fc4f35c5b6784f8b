/** More parallel calls than a process has connections, under a lock that must outlast them. */
import type { Engine } from '../../../lib/core/table/engine.ts';
import type { SocketPool } from '../../../lib/core/table/socket-pool.ts';
import type { Holdfast } from '../../../lib/index.ts';
import { intercept } from '../../../lib/testing/intercept.ts';

export const BATCH_CALLS = 300;

type PooledEngine = Engine & { readonly socketPool?: SocketPool | undefined };

export interface BatchPlace {
  readonly holdfast: Holdfast;
  /** Begins the name of each lock. */
  readonly id: string;
  readonly nowMs: () => number;
  readonly leaseMs?: number | undefined;
}

export interface Batch {
  readonly durationMs: number;
  readonly failedCalls: number;
  readonly firstError: string | undefined;
  /** The error of the lock around the calls, if it was lost or never acquired. */
  readonly lockError: string | undefined;
}

export interface MeasuredBatch extends Batch {
  readonly throttledRequests: number;
  /** The function's limit. Absent outside Lambda. */
  readonly memoryMb: string | undefined;
  /** The most that the process has used since its start, also for earlier checks. */
  readonly peakMemoryMb: number;
}

/** Each call takes and releases a lock of its own. */
export async function runBatch({ holdfast, id, nowMs, leaseMs }: BatchPlace): Promise<Batch> {
  const errors: string[] = [];
  const call = (_: unknown, index: number) =>
    holdfast
      .lock(`${id}/batch/${index}`)
      .using(async () => {}, { leaseMs })
      .catch((error) => errors.push(String(error)));
  const beganMs = nowMs();
  const lockError = await holdfast
    .lock(id)
    .using(
      async (hold) => {
        await Promise.all(Array.from({ length: BATCH_CALLS }, call));
        hold.throwIfEnded();
      },
      { leaseMs },
    )
    .then(() => undefined, String);
  const durationMs = nowMs() - beganMs;
  return { durationMs, failedCalls: errors.length, firstError: errors[0], lockError };
}

/** The library repeats a throttled request, so only its engine shows throttling. */
export function noticingThrottling(engine: PooledEngine, onThrottled: () => void): PooledEngine {
  const watched = intercept(engine, async (_, next) => {
    const response = await next();
    if ('failure' in response && response.failure.reason === 'throttled') onThrottled();
    return response;
  });
  // Without the pool, calls would not queue for sockets as they do in an application.
  return { ...watched, socketPool: engine.socketPool };
}
