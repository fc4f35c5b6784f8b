/** Turns single rows into the parts of an overview. */

import { rolloutChangedBy, rolloutState } from '../../../lib/config/rollout/rollout-machine.ts';
import type { Head } from '../../../lib/config/rows.ts';
import { CHECK_IN_MS } from '../../../lib/core/hold/row/presence.ts';
import {
  type Holder,
  isBeyondNotice,
  type Row,
  type Waiter,
} from '../../../lib/core/hold/row/rows.ts';
import { type SessionRow, sessionRowOf } from '../../../lib/core/hold/session/session-rows.ts';
import { statusOf } from '../../../lib/core/holdable/holdable.ts';
import { type Attributes, stringOf } from '../../../lib/core/table/attribute.ts';
import { decodeItem } from '../../../lib/core/table/codec.ts';
import { holdSortKey, MEMBER } from '../../../lib/core/table/schema.ts';
import { lastSequence } from '../../../lib/group/member/sequence.ts';
import {
  hasExpired,
  isPresent,
  type MemberRow,
  memberRowOf,
  membersOf,
} from '../../../lib/group/rows.ts';
import type {
  DocumentView,
  GroupView,
  HeldResource,
  MemberView,
  SequenceView,
  SessionView,
} from './overview.ts';
import { withoutShard } from './shards.ts';

/** A row with the parts of its key, `<namespace>#<kind>#<name>`. */
export interface Place {
  /** Partition key and sort key. */
  readonly key: string;
  readonly kind: string;
  readonly name: string;
  readonly sortKey: string;
  readonly item: Attributes;
}

/** Takes the name out of `<name>#<key>#<length of the key>`. */
export function rateLimitName(name: string): string {
  const end = name.lastIndexOf('#');
  return name.slice(0, end - Number(name.slice(end + 1)) - 1);
}

/** A living waiter is late for a check-in by at most a poll, a request, and the clock's error. */
const WAITER_SILENT_MS_MAX = CHECK_IN_MS + 10_000;
/** The row of a member that has died stays for 15 minutes. */
const REMOVED_MEMBER_SHOWN_MS = 10 * 60_000;

/** What is known about a held resource besides its row. */
interface Circumstances {
  /** End of each session by its id. A missing session has ended. */
  readonly ends: ReadonlyMap<string, number>;
  readonly moreWaiting: number;
  /** Time by which waiters count as dead. */
  readonly at: number;
}

export function heldResource(
  { kind, name, sortKey }: Pick<Place, 'kind' | 'name' | 'sortKey'>,
  row: Row,
  { ends, moreWaiting, at }: Circumstances,
): HeldResource {
  const isDead = ({ presence }: Waiter) => presence.seenAt + WAITER_SILENT_MS_MAX < at;
  const living = row.queue.filter((waiter) => !isDead(waiter));
  const { free, holders, waiting } = statusOf({ ...row, queue: living });
  const deadWaiters = statusOf({ ...row, queue: row.queue.filter(isDead) }).waiting;
  return {
    kind,
    name,
    part: partOf({ kind, sortKey }),
    free,
    holders: holders.map((holder, index) => ({
      ...holder,
      endsAt: Math.max(holder.until, ends.get(holder.session ?? '') ?? 0),
      value: row.holders[index]?.value,
      ...(isBeyondNotice(row.holders[index] as Holder) && { needsImmediate: true as const }),
    })),
    waiting,
    ...(deadWaiters.length > 0 && { deadWaiters }),
    ...(moreWaiting > 0 && { moreWaiting }),
  };
}

/** End of a session, in the future or in the past. */
export function endOf({ expiresAt, endedAt = expiresAt }: SessionRow): number {
  return Math.min(expiresAt, endedAt);
}

/** The largest time that a `Date` can be. */
const TIME_MAX = 8.64e15;

/** @throws RangeError for what is no time: a view that shows it would fail */
export function checkTimes(...values: readonly unknown[]): void {
  const isFine = values.every((value) => typeof value === 'number' && Math.abs(value) <= TIME_MAX);
  if (!isFine) throw new RangeError(`expected times, got ${values}`);
}

export function partOf({ kind, sortKey }: Pick<Place, 'kind' | 'sortKey'>): string | undefined {
  return sortKey === holdSortKey(kind) ? undefined : sortKey;
}

export function placeOf(item: Attributes): Place {
  const [pk, sk] = [stringOf(item.pk), stringOf(item.sk)];
  const [, kind = '', name = ''] = /^[^#]*#([^#]*)#(.*)$/s.exec(pk) ?? [];
  return { key: `${pk} ${sk}`, ...withoutShard(kind, name), sortKey: sk, item };
}

export function sessionOf({ name, sortKey, item }: Place): Omit<SessionView, 'holds'> {
  const isMember = sortKey.startsWith(MEMBER);
  const endsAt = endOf(sessionRowOf(item));
  checkTimes(endsAt);
  return {
    id: isMember ? `${name}#${sortKey.slice(MEMBER.length)}` : name,
    label: `${decodeItem(item).label}`,
    endsAt,
    group: isMember ? name : undefined,
  };
}

/** The row of an incarnation, with the label of its process. */
export type LabeledMemberRow = MemberRow & Pick<MemberView, 'label'>;

export function labeledMemberRowOf(item: Attributes): LabeledMemberRow {
  return { ...memberRowOf(item), label: stringOf(item.label) };
}

/**
 * Lists each id once. A member that has outlived its lease joins again under its id, while the row of
 * its dead incarnation stays.
 *
 * @param at time by which members count as dead
 */
export function groupView(name: string, rows: readonly LabeledMemberRow[], at: number): GroupView {
  const rowsByMember = new Map(rows.map((row) => [row.member, row]));
  const members = membersOf(rows).flatMap((member) => {
    const row = rowsByMember.get(member) as LabeledMemberRow;
    return endOf(row) < at ? [] : { ...member, label: row.label, endsAt: endOf(row) };
  });
  const oldestFirst = rows.toSorted((one, other) => lastSequence(one) - lastSequence(other));
  const newest = new Map(oldestFirst.map((row) => [row.id, row]));
  for (const { id } of members) newest.delete(id);
  const wasJustRemoved = (row: MemberRow) =>
    hasExpired(row) && at < (row.endedAt ?? 0) + REMOVED_MEMBER_SHOWN_MS;
  const dead = [...newest.values()]
    .filter((row) => isPresent(row) || wasJustRemoved(row))
    .map((row) => {
      const { member, id, incarnation, label } = row;
      return { ...member, id, incarnation, label, endsAt: endOf(row) };
    });
  return { name, members, dead };
}

/** What is shown of a version, which leaves out its document of up to 300 KB. */
export type VersionSummary = Pick<DocumentView, 'publishedAt' | 'by' | 'note' | 'isDeleted'>;

export function documentView(
  name: string,
  head: Head,
  newest: VersionSummary | undefined,
  at: number,
): Omit<DocumentView, 'rejected'> {
  const { version, rollout } = head;
  const { publishedAt = 0, by, note, isDeleted = true } = newest ?? {};
  return {
    name,
    version,
    publishedAt,
    by,
    note,
    isDeleted,
    rollout,
    rolloutChangedBy: rolloutChangedBy(head),
    rolloutState: rolloutState(head, at),
  };
}

export function sequenceOf({ name, item }: Place): SequenceView {
  const { next } = decodeItem(item, Number);
  if (typeof next !== 'number') throw new RangeError(`expected a number, got ${next}`);
  return { name, next };
}
