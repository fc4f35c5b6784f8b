/**
 * A run reads its result again once it has the lock, because another run may have ended since the
 * first read. It can do without if it has created the lock's row: that run would have left one.
 */

import type { Hold } from '../hold/hold.ts';
import { wasCreatedWith } from '../hold/rows.ts';
import type { Reply, TableClient } from '../table/client.ts';
import { ageOf, type Instant } from '../util/clock.ts';
import type { Result } from './rows.ts';

/** Far below the week for which TTL leaves a lock's row, and above the error of the table's time. */
const TABLE_AGE_MAX_MS = 60_000;
/** A deletion by hand keeps no such distance, so leave it as little time as a cold start allows. */
const LOCAL_AGE_MAX_MS = 1_000;

/** A consistent read that found no result. */
export interface Absence {
  readonly sent: Instant;
  /** Earliest time of the table at the response. */
  readonly seenAt: number;
}

export function noteAbsence(
  { time }: TableClient,
  reply: Reply<Result>,
  sent: Instant,
): Absence | undefined {
  if ('failure' in reply || reply.row !== undefined) return undefined;
  return { sent, seenAt: time.now().earliest };
}

/** True if no run can have had the lock between the read and the grant of `hold`. */
export function isStillAbsent(
  { clock, time }: TableClient,
  absence: Absence | undefined,
  hold: Hold,
): boolean {
  if (absence === undefined || !wasCreatedWith(hold.grant.row.last, hold.token)) return false;
  const { sent, seenAt } = absence;
  // Both local clocks may have stopped while the process was frozen.
  const tableAgeMs = (time.known()?.latest ?? Infinity) - seenAt;
  return ageOf(clock, sent) < LOCAL_AGE_MAX_MS && tableAgeMs < TABLE_AGE_MAX_MS;
}
