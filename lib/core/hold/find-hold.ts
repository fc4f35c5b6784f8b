import type { CallLimits } from '../request/second-try.ts';
import type { Failure } from '../table/engine.ts';
import { diedAt, findDead } from './decide.ts';
import type { HeldRow } from './held-row.ts';
import type { Holder, Row } from './row/rows.ts';
import { entriesOf } from './row/tombstone.ts';

/** A hold that others must respect, and the row that has shown it. */
export interface LastingHold {
  readonly row: Row;
  readonly entry: Holder;
  /** Set if its session couldn't be checked, so that its process may be dead. */
  readonly failure: Failure | undefined;
}

/** What became of a hold. */
export type HoldLookup =
  | LastingHold
  /** It was over by this time of the table, and stays so. */
  | { readonly endedAt: number };

/**
 * Finds out if others still have to respect the entry of a hold. A tombstone counts, and so does a
 * newer token: an operator's end and a conversion change the entry before the holder's signal
 * aborts, and after a failed conversion that signal never does. One consistent read, plus a read
 * of each session that may be over.
 *
 * @param call as for `OtherSessions.expire`
 * @throws as {@link HeldRow.load}
 */
export async function findHold(
  held: HeldRow,
  id: string,
  signal?: AbortSignal,
  call?: CallLimits,
): Promise<HoldLookup> {
  const row = await held.load({ signal });
  const [entry] = entriesOf(row, id);
  if (row === undefined || entry === undefined) return { endedAt: row?.changedAt ?? 0 };
  return judge(held, { row, entry, failure: await held.checkSessions(row, call) });
}

/**
 * Repeats the failed check of a hold's session. Doesn't read the row again, because that read
 * would wait for the end of an outage, and then throw.
 */
export async function checkHoldAgain(
  held: HeldRow,
  { row, entry }: LastingHold,
): Promise<HoldLookup> {
  const failure = await held.checkSessions({ ...row, holders: [entry] });
  return judge(held, { row, entry, failure });
}

function judge(held: HeldRow, { row, entry, failure }: LastingHold): HoldLookup {
  const known = held.knownAsOf(row);
  const endedAt = diedAt(entry, known);
  if (endedAt !== undefined) return { endedAt };
  const isSuspect = findDead({ ...row, holders: [entry] }, known).suspects.length > 0;
  return { row, entry, failure: isSuspect ? failure : undefined };
}
