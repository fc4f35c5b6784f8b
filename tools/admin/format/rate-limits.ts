/** What the command line and the console say about rate limits. */
import type { BucketView } from '../rate-limits.ts';
import { duration, exactDuration } from './text.ts';

export const RESET_EFFECT =
  'The key gets its whole burst again, and a pause ends. Processes notice within five seconds.';

export const SEVERAL_BUCKETS = 'Programs with different options use different buckets.';

/** Facts about a bucket, by their titles. Those that don't apply are `undefined`. */
export function describeBucket<Time>(bucket: BucketView, formatTime: (at: number) => Time) {
  const { limit, perMs, burst, remaining, retryAfterMs, fraction, fullAfterMs } = bucket;
  const wait = (ms: number) => `in ${duration(Math.max(1_000, ms))}`;
  return {
    Left: burst === undefined ? `${Math.floor(100 * fraction)}%` : `${remaining} of ${burst}`,
    Limit: perMs === undefined ? 'not stored' : `${limit} per ${exactDuration(perMs)}`,
    'Paused until': bucket.pausedUntil === undefined ? undefined : formatTime(bucket.pausedUntil),
    'Next unit': retryAfterMs ? wait(retryAfterMs) : undefined,
    Full: fullAfterMs === 0 ? 'now' : wait(fullAfterMs),
  };
}
