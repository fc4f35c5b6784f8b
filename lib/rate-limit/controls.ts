/** Reading, resetting and pausing a bucket. Each starts with a consistent read. */
import type { Reply } from '../table/client.ts';
import type { WriteStatement } from '../table/engine.ts';
import { NO_TIME, type RetryLoop } from '../table/retry-loop.ts';
import type { Bucket } from './bucket.ts';
import { type BucketRow, markPause, microseconds, pauseBucket, resetBucket } from './rows.ts';
import type { BucketSize } from './size.ts';

interface Reading {
  readonly row: BucketRow | undefined;
  /** The table's time, in microseconds. */
  readonly now: number;
}

export function readBucket(bucket: Bucket, retry: RetryLoop): Promise<Reading> {
  return retry.send(async () => {
    const reply = await bucket.read({ consistent: true });
    if ('failure' in reply) return reply;
    const time = bucket.time.now();
    if (time?.earliestMs === undefined) return { failure: NO_TIME };
    return { row: reply.row, now: microseconds(time.nowMs) };
  });
}

export async function reset(bucket: Bucket, retry: RetryLoop): Promise<void> {
  const { row, now } = await readBucket(bucket, retry);
  if (row === undefined) return;
  // A refusal means that a reset has come after the read, which is as good.
  await write(bucket, retry, resetBucket(bucket.address, row.resets, now));
}

export async function pause(
  bucket: Bucket,
  retry: RetryLoop,
  size: BucketSize,
  durationMs: number,
): Promise<void> {
  const { row, now } = await readBucket(bucket, retry);
  const until = now + microseconds(durationMs);
  const change = { until, size, resets: row?.resets ?? 0 };
  const after = await write(bucket, retry, pauseBucket(bucket.address, change));
  // The units of that time are gone already, but those who have reserved them must hold back too.
  if (after?.resets === change.resets && after.pausedUntil < until) {
    await write(bucket, retry, markPause(bucket.address, change));
  }
}

async function write(
  bucket: Bucket,
  retry: RetryLoop,
  statement: WriteStatement,
): Promise<BucketRow | undefined> {
  return (await retry.send<Reply<BucketRow>>(() => bucket.write(statement))).row;
}
