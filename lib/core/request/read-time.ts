/**
 * A row shows that something has expired only if it had expired when the row was read.
 *
 * A process can pause anywhere between a read and its verdict, and the row can't show the renewals
 * during that pause. So a verdict takes its time from `TimeKeeper.asOf`. The present time is right
 * only for a write that a renewal would make DynamoDB refuse.
 */
import { ageOf, type Clock, type Instant } from '../util/clock.ts';
import { DATE_RESOLUTION_MS, DRIFT_RATE, FRONT_END_SKEW_MS } from './table-clock.ts';

/**
 * A holder without a confirmed renewal gives up at least this long before its lease ends. So a row
 * stays good for this long, and a quick read is judged by the present time.
 */
export const MARGIN_MIN_MS = 250;

/** Longest assumed time from DynamoDB's read of a row to the `Date` of its response. */
const READ_TO_DATE_MAX_MS = 60_000;

/** When a row was read. Taken before the request, because a response can wait through a pause. */
export interface ReadStamp {
  readonly sent: Instant;
  /** Lower bound of the table's time at `sent`, or `-Infinity` if none was known. */
  readonly earliest: number;
  /** `Date` of the response. */
  readonly dateMs?: number | undefined;
}

/** Returns the length of the recent past that a row says nothing about. */
export function unseenMs(clock: Clock, { sent }: ReadStamp): number {
  return Math.max(0, ageOf(clock, sent) * (1 + DRIFT_RATE) - MARGIN_MIN_MS);
}

/** Turns a lower bound of the table's present time into one by which to judge a row. */
export function earliestAsOf(clock: Clock, read: ReadStamp, present: number): number {
  const { earliest, dateMs = Infinity } = read;
  const backMs = unseenMs(clock, read);
  // No row is read after its response. A later result means a freeze that neither local clock shows.
  const wasFrozen =
    present - backMs > dateMs + DATE_RESOLUTION_MS + FRONT_END_SKEW_MS + MARGIN_MIN_MS;
  const countedBack = (wasFrozen ? dateMs - FRONT_END_SKEW_MS : present) - backMs;
  // After a long pause, `present` may come from the old response alone. Counting back from there
  // would bring holders to life that had died before the read.
  // A first request has no earlier bound than its `Date`.
  const least = earliest > -Infinity ? earliest : (read.dateMs ?? -Infinity) - READ_TO_DATE_MAX_MS;
  return Math.min(present, Math.max(least, countedBack));
}
