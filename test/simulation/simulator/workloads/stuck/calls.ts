import { sleep } from '../../../../../lib/core/util/clock.ts';
import type { Hold, LeaseOptions, StuckOptions } from '../../../../../lib/index.ts';
import {
  locks,
  once,
  partitions,
  readWriteLock,
  schedule,
  semaphore,
  slots,
} from '../../releases.ts';
import type { Thread } from '../session.ts';

type Call = (
  thread: Thread,
  work: (hold: Hold) => Promise<void>,
  options: LeaseOptions & StuckOptions,
) => Promise<unknown>;

/** Time for which a thread takes part in something that has no end of its own. */
const TURN_MS = 40_000;
const SCHEDULING = new WeakSet<object>();

/** The calls that take `stuckAfterMs`, each on a resource with one holder at a time. */
export const CALLS = {
  lock: ({ holdfast }, work, options) => holdfast.lock('it').using(work, options),
  locks: ({ holdfast }, work, options) =>
    locks(holdfast, ['a', 'b']).using((both) => work(both.hold('b')), options),
  write: ({ holdfast }, work, options) => readWriteLock(holdfast, 'it').write.using(work, options),
  permit: ({ holdfast }, work, options) =>
    semaphore(holdfast, 'it', { permits: 1 }).using((hold) => work(hold as Hold), options),
  lead: ({ holdfast, name }, work, options) => holdfast.election('it').lead(name, work, options),
  keep: ({ holdfast }, work, options) => slots(holdfast, 'it', { size: 1 }).keep(work, options),
  once: ({ holdfast }, work, options) => once(holdfast, 'it', work, { ...options, keepMs: 0 }),
  partitions: ({ holdfast, client }, work, options) => {
    const stop = new AbortController();
    client.clock.startTimer(TURN_MS, () => stop.abort());
    return partitions(holdfast, 'it', work, { ...options, count: 1, signal: stop.signal });
  },
  schedule: async ({ holdfast, client }, work, options) => {
    // An instance can have a job only once, however many threads it has.
    if (SCHEDULING.has(holdfast)) return sleep(client.clock, TURN_MS);
    SCHEDULING.add(holdfast);
    const job = schedule(holdfast, 'it', '*/10 * * * * *', work, { ...options, onError() {} });
    await sleep(client.clock, TURN_MS);
    await job.stop();
    SCHEDULING.delete(holdfast);
  },
} satisfies Record<string, Call>;

export type CallName = keyof typeof CALLS;
