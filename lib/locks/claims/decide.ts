import type { TableTime } from '../../core/request/table-clock.ts';
import type { ClaimReference } from './claim.ts';
import { type Entry, entryOf, liveEntries, type Row } from './rows.ts';

/** With this added to a token's time, one response proves that a correct clock wasn't behind. */
const HEADROOM_MS = 1_500;

/** The next step of a take or an extension. */
export type Step =
  | { readonly kind: 'take' | 'extend' | 'give-up' }
  | { readonly kind: 'replace'; readonly entries: readonly Entry[] };

/** What a call asks for. An extension is a take with a limit of 0. */
export interface TakeRequest extends ClaimReference {
  readonly leaseMs: number;
  readonly limit: number;
  /** Random id of the call. */
  readonly call: string;
}

/** Returns the entry that a take would add. Without `now`, its end is a guess. */
export function propose(
  { owner, leaseMs, call }: TakeRequest,
  stamp: number,
  tokenMs: number,
  now: TableTime | undefined,
): Entry {
  const until = Math.ceil(Math.max(tokenMs + HEADROOM_MS, now?.latest ?? 0)) + leaseMs;
  return { owner, token: stamp, call, stamp, until, leaseMs };
}

/**
 * Picks the step that gives the owner its time.
 *
 * @param stampInDoubt stamp of the call's last write that had no response
 */
export function decide(
  row: Row,
  request: TakeRequest,
  wanted: Entry,
  stampInDoubt: number,
  now: TableTime,
): Step {
  const live = liveEntries(row, now);
  const entries = withEntry(live, request, wanted, now);
  if (entries === undefined) {
    if (isSettled(row, request, stampInDoubt, now)) return { kind: 'give-up' };
    return { kind: 'replace', entries: live };
  }
  const own = entryOf(row.entries, request);
  if (own === undefined && row.count < request.limit) return { kind: 'take' };
  const isLonger = own !== undefined && own.until <= wanted.until && own.leaseMs <= wanted.leaseMs;
  // Write even if the claim is long enough: the new stamp refuses a release that is under way.
  return isLonger && live.includes(own) ? { kind: 'extend' } : { kind: 'replace', entries };
}

/** Returns the entries with the owner's claim added or extended, or `undefined` without room. */
export function withEntry(
  live: readonly Entry[],
  request: TakeRequest,
  wanted: Entry,
  now: TableTime,
): readonly Entry[] | undefined {
  const own = entryOf(live, request);
  if (own === undefined) return live.length < request.limit ? [...live, wanted] : undefined;
  const leftMs = Math.min(own.leaseMs, Math.ceil(own.until - now.earliest));
  const until = Math.max(own.until, wanted.until);
  const kept = { ...own, stamp: wanted.stamp, until, leaseMs: Math.max(leftMs, wanted.leaseMs) };
  return live.map((entry) => (entry === own ? kept : entry));
}

/**
 * True if a call can say that the owner has no claim. Otherwise it must first replace the row: to
 * evict the owner's expired entry, which may have been extended since the row was seen, to store
 * corrected ends, or to make DynamoDB refuse the takes up to `stamp`.
 */
export function isSettled(row: Row, which: ClaimReference, stamp: number, now: TableTime): boolean {
  if (stamp > row.revision || entryOf(row.entries, which) !== undefined) return false;
  return liveEntries(row, now).every((entry) => row.entries.includes(entry));
}
