/**
 * A token bucket as one number, the time at which it is full again (the generic cell rate
 * algorithm). Taking units sets it to `max(fullAt, now) + cost`. DynamoDB has no `max`, so there is
 * a statement for each side. Neither compares with a value that was read, so callers never race.
 *
 * Times are whole microseconds on the table's clock. `fullAt` only grows.
 */
import type { Attributes } from '../../table/attribute.ts';
import type { Resource } from '../../table/client.ts';
import type { ItemAddress, WriteStatement } from '../../table/engine.ts';
import { updateOf, updateText } from '../../table/statement.ts';

export interface BucketRow {
  readonly fullAt: number;
  /** Id of the last call that took units, by which it recognizes a write with a lost response. */
  readonly by: string;
}

/** One call's request for units. */
export interface Debit {
  readonly id: string;
  /** Time in which the units are refilled. */
  readonly cost: number;
  /** Start of the call. Fixed, so that a bucket that was in use then never refuses it as full. */
  readonly since: number;
  readonly now: number;
  /** Largest `fullAt` that the call may leave behind. */
  readonly ceiling: number;
}

/** A missing row is a full bucket, so the row must outlast `fullAt` on any clock. */
const TTL_MARGIN_SECONDS = 3_600;

/** The last clause lets a call correct its own write, if that used an outdated time. */
const FROM_FULL = updateText(
  'SET #fullAt = :next, #by = :id, #ttl = :ttl',
  'attribute_not_exists(#fullAt) OR #fullAt <= :now OR (#by = :id AND #fullAt < :next)',
);

/** Without the lower bound, an idle bucket would save up more than its burst. */
const FROM_PARTIAL = updateText(
  'SET #fullAt = if_not_exists(#fullAt, :now) + :cost, #by = :id, #ttl = :ttl',
  'attribute_not_exists(#fullAt) OR (#fullAt >= :since AND #fullAt <= :most AND #by <> :id)',
);

/** Takes units from a bucket. Refused if it has too few, or if `isFull` was a wrong guess. */
export function takeUnits(address: ItemAddress, debit: Debit, isFull: boolean): WriteStatement {
  const { id, cost, since, now, ceiling } = debit;
  const values = {
    ':id': id,
    ':cost': cost,
    ':since': since,
    ':now': now,
    ':next': now + cost,
    ':most': ceiling - cost,
    ':ttl': Math.ceil(ceiling / 1e6) + TTL_MARGIN_SECONDS,
  };
  return updateOf(address, isFull ? FROM_FULL : FROM_PARTIAL, {}, values);
}

/**
 * Gives each key a partition of its own. Name and key may contain anything, so the key's length
 * tells them apart. `fullAt` only has a meaning together with the time to refill the whole bucket.
 */
export function bucketResource(name: string, key: string, refillUs: number): Resource {
  return { kind: 'rate-limit', name: `${name}#${key}#${key.length}`, part: `bucket#${refillUs}` };
}

/** @throws Error if the library did not write the row */
export function bucketRowOf({ fullAt, by }: Attributes): BucketRow {
  if (fullAt && 'N' in fullAt && by && 'S' in by) return { fullAt: Number(fullAt.N), by: by.S };
  throw new Error('the row of a rate limit needs the attributes fullAt and by');
}
