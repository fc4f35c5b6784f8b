import type { Hold, Holdfast, StuckOptions } from '../../../lib/index.ts';
import type { Library } from '../../mutation/load.ts';

/** What the holds of all calls have in common. */
export type AnyHold = Pick<Hold, 'signal' | 'reportProgress' | 'remainingMs' | 'whenEnded'>;

export type CallWithCallback = (
  library: Library,
  holdfast: Holdfast,
  work: (hold: AnyHold) => unknown,
  options?: StuckOptions,
) => Promise<unknown>;

export const LIMIT = { stuckAfterMs: 60_000 };

export const hang = (): Promise<never> => new Promise(() => {});

/** Hangs until the signal of its hold aborts, as a request with that signal does. */
export async function hangUntilAborted(hold: AnyHold): Promise<never> {
  throw await hold.whenEnded();
}

export const SHARDED = { permits: 2, shards: 2 };

/** The kinds of `using` that wait. The sharded semaphore admits two calls, and the others one. */
export const USING = {
  lock: (_, holdfast, ...rest) => holdfast.lock('it').using(...rest),
  'several locks': ({ locks }, holdfast, ...rest) => locks(holdfast, ['a', 'b']).using(...rest),
  'write lock': ({ readWriteLock }, holdfast, ...rest) =>
    readWriteLock(holdfast, 'it').write.using(...rest),
  semaphore: ({ semaphore }, holdfast, ...rest) =>
    semaphore(holdfast, 'it', { permits: 1 }).using(...rest),
  'sharded semaphore': ({ semaphore }, holdfast, ...rest) =>
    semaphore(holdfast, 'shards', SHARDED).using(...rest),
} satisfies Record<string, CallWithCallback>;

/** The calls that compete again after a loss. */
export const REPEATING = {
  lead: (_, holdfast, ...rest) => holdfast.election('it').lead('me', ...rest),
  keep: ({ slots }, holdfast, ...rest) => slots(holdfast, 'it', { size: 1 }).keep(...rest),
  partitions: ({ partitions }, holdfast, work, options) =>
    partitions(holdfast, 'it', work, { count: 1, ...options }),
} satisfies Record<string, CallWithCallback>;

/** Every call that runs a callback under a hold. */
export const WITH_CALLBACK = {
  ...USING,
  ...REPEATING,
  'read lock': ({ readWriteLock }, holdfast, ...rest) =>
    readWriteLock(holdfast, 'it').read.using(...rest),
  slot: ({ slots }, holdfast, ...rest) => slots(holdfast, 'it', { size: 1 }).using(...rest),
  once: ({ once }, holdfast, ...rest) => once(holdfast, 'it', ...rest),
  schedule: async ({ schedule }, holdfast, work, options) =>
    schedule(holdfast, 'it', '* * * * *', work, { onError() {}, ...options }),
} satisfies Record<string, CallWithCallback>;
