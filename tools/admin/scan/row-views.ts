/** Turns single rows into the parts of an overview. */

import { rolloutChangedBy, rolloutState } from '../../../lib/config/rollout/rollout-machine.ts';
import type { Head } from '../../../lib/config/rows.ts';
import type { Row } from '../../../lib/core/hold/row/rows.ts';
import { type SessionRow, sessionRowOf } from '../../../lib/core/hold/session/session-rows.ts';
import { statusOf } from '../../../lib/core/holdable/holdable.ts';
import { type Attributes, stringOf } from '../../../lib/core/table/attribute.ts';
import { decodeItem } from '../../../lib/core/table/codec.ts';
import { holdSortKey, MEMBER } from '../../../lib/core/table/schema.ts';
import { type MemberRow, membersOf } from '../../../lib/group/rows.ts';
import type {
  DocumentView,
  GroupView,
  HeldResource,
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

/** @param ends end of each session by its id; a missing session has ended */
export function heldResource(
  { kind, name, sortKey }: Pick<Place, 'kind' | 'name' | 'sortKey'>,
  row: Row,
  ends: ReadonlyMap<string, number>,
  moreWaiting: number,
): HeldResource {
  const { free, holders, waiting } = statusOf(row);
  return {
    kind,
    name,
    part: partOf({ kind, sortKey }),
    free,
    holders: holders.map((holder, index) => ({
      ...holder,
      endsAt: Math.max(holder.until, ends.get(holder.session ?? '') ?? 0),
      value: row.holders[index]?.value,
    })),
    waiting,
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

/** @param at time by which members count as dead */
export function groupView(name: string, rows: readonly MemberRow[], at: number): GroupView {
  const ends = new Map(rows.map((row) => [row.member, endOf(row)]));
  const all = membersOf(rows).map((member) => ({ ...member, endsAt: ends.get(member) ?? 0 }));
  return {
    name,
    members: all.filter(({ endsAt }) => endsAt >= at),
    dead: all.filter(({ endsAt }) => endsAt < at),
  };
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
