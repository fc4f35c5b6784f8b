import { markOf } from '../../lib/core/hold/row/tombstone.ts';
import { isMembership } from '../admin/format/parts.ts';
import { outcomeOf } from '../admin/format/schedules.ts';
import { type MemberStatus, statusOf } from '../admin/member-status.ts';
import {
  CLAIMS,
  type DeadMember,
  type HeldResource,
  type HolderView,
  type Overview,
  type SessionView,
} from '../admin/scan/overview.ts';

/** A difference between two scans of the table. The page turns it into a sentence. */
export interface Change {
  /** Kind of the resource that changed, such as `lock`. */
  readonly kind: string;
  readonly name: string;
  readonly part?: string | undefined;
  readonly event:
    | 'taken'
    | 'passed'
    | 'released'
    /** A holder or a member is still listed, but its lease is over. */
    | 'lapsed'
    | 'expired'
    | 'revoked'
    /** A holder is gone, and the scans don't show why. */
    | 'gone'
    | 'awaited'
    /** A waiter has stopped checking in. */
    | 'silent'
    | 'appeared'
    | 'ended'
    | 'joined'
    /** A member has a new incarnation, after a restart or the end of its lease. */
    | 'rejoined'
    | 'left'
    /** A member is gone, and may have died. */
    | 'absent'
    | MemberStatus
    | 'published'
    | 'deleted'
    /** A version is new, and its rollout is aborted already. */
    | 'aborted'
    | 'rollout'
    | 'run';
  /** Previous process, member, version or state. For a `run`, the process that ran it. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  /** Address and process of a group's member, whose id may be random. */
  readonly server?: string | undefined;
}

/** The table tells its time in whole seconds. */
const TIME_ERROR_MS = 1_000;

interface Scans {
  readonly before: Overview;
  readonly after: Overview;
  /** The later scan had read all its rows by this time. */
  readonly readBy: number;
  /** Marks of the holds that an operator has ended between the scans. */
  readonly revoked: ReadonlySet<string>;
}

/**
 * Finds the changes between two scans, but not what appeared and disappeared in between.
 *
 * @param tookMs duration of the later scan
 */
export function changesBetween(before: Overview, after: Overview, tookMs = 0): readonly Change[] {
  const revoked = new Set(after.revoked).difference(new Set(before.revoked));
  const scans = { before, after, revoked, readBy: after.at + tookMs + TIME_ERROR_MS };
  return [
    ...heldChanges(scans),
    ...documentChanges(before, after),
    ...runChanges(before, after),
    ...memberChanges(scans),
    ...sessionChanges(before, after),
  ];
}

/** Says why a holder is gone. Only one that left within its lease, unforced, has released. */
function explainLoss(kind: string, holder: HolderView, scans: Scans): Change['event'] {
  // A claim may have expired, and any process may have released it.
  if (kind === CLAIMS) return 'gone';
  const { label, token, endsAt, isEnding } = holder;
  const ending = scans.after.endings.find(
    (each) => each.token === token && each.label === label && each.kind === kind,
  );
  if (isEnding || ending?.cause === 'ended-by-force') return 'revoked';
  if (scans.revoked.has(markOf(holder))) return 'revoked';
  if (ending !== undefined || endsAt < scans.before.at) return 'expired';
  // A row keeps only a few marks, so new ones may have replaced that of this holder.
  return endsAt > scans.readBy && scans.revoked.size === 0 ? 'released' : 'gone';
}

function heldChanges(scans: Scans): Change[] {
  const { before, after } = scans;
  return pairs(before.held, after.held, keyOf).flatMap(([old, now]) => {
    const { kind, name, part } = (now ?? old) as HeldResource;
    // `runChanges` reports schedules, with the outcome of each run.
    if (kind === 'schedule') return [];
    const resource = { kind, name, part };
    const [lost, won] = differenceOf(old?.holders, now?.holders, ({ id }) => id);
    const losses = lost.map(
      (holder): Change => ({
        ...resource,
        event: explainLoss(kind, holder, scans),
        from: holder.label,
      }),
    );
    const [from, to] = [lost[0]?.label, won[0]?.label];
    const isForced = losses.some(({ event }) => event === 'expired' || event === 'revoked');
    const hasPassed = lost.length === 1 && won.length === 1 && from !== to && !isForced;
    const gains = won.map(({ label }): Change => ({ ...resource, event: 'taken', to: label }));
    const each = [...losses, ...gains];
    const handover: Change[] = hasPassed ? [{ ...resource, event: 'passed', from, to }] : each;
    const moves = isMembership(resource) ? each.map(asMembership) : handover;
    const [, lapsed] = differenceOf(
      old?.holders.filter(({ endsAt }) => endsAt < before.at),
      now?.holders.filter(({ endsAt }) => endsAt < after.at),
      ({ id }) => id,
    );
    const [, joined] = differenceOf(old?.waiting, now?.waiting, (label) => label);
    const [, silent] = differenceOf(old?.deadWaiters, now?.deadWaiters, (label) => label);
    return [
      ...moves,
      ...lapsed.map(({ label }): Change => ({ ...resource, event: 'lapsed', from: label })),
      ...joined.map((label): Change => ({ ...resource, event: 'awaited', to: label })),
      ...silent.map((label): Change => ({ ...resource, event: 'silent', from: label })),
    ];
  });
}

const MEMBERSHIP_EVENTS: Readonly<Partial<Record<Change['event'], Change['event']>>> = {
  taken: 'joined',
  released: 'left',
  gone: 'absent',
};

function asMembership(change: Change): Change {
  return { ...change, event: MEMBERSHIP_EVENTS[change.event] ?? change.event };
}

function documentChanges(before: Overview, after: Overview): Change[] {
  return pairs(before.documents, after.documents, ({ name }) => name).flatMap(
    ([old, now]): Change[] => {
      if (now === undefined) return [];
      const document = { kind: 'config', name: now.name };
      if (old?.version !== now.version) {
        const from = old && `${old.version}`;
        const outcome = now.rolloutState?.state === 'aborted' ? 'aborted' : 'published';
        return [
          { ...document, event: now.isDeleted ? 'deleted' : outcome, from, to: `${now.version}` },
        ];
      }
      const [from, to] = [old.rolloutState?.state, now.rolloutState?.state];
      return from === undefined || from === to ? [] : [{ ...document, event: 'rollout', from, to }];
    },
  );
}

function runChanges(before: Overview, after: Overview): Change[] {
  return pairs(before.schedules, after.schedules, ({ name }) => name).flatMap(([old, now]) => {
    const [, changed] = differenceOf(
      old?.runs,
      now?.runs,
      (run) => `${run.token} ${outcomeOf(run)}`,
    );
    const { name = '' } = now ?? {};
    return changed.map(
      (run): Change => ({
        kind: 'schedule',
        name,
        event: 'run',
        from: run.by,
        to: outcomeOf(run),
      }),
    );
  });
}

function memberChanges({ before, after, readBy }: Scans): Change[] {
  return pairs(before.groups, after.groups, ({ name }) => name).flatMap(([old, now]) => {
    const group = { kind: 'group', name: now?.name ?? old?.name ?? '' };
    const [missing, joined] = differenceOf(old?.members, now?.members, ({ id }) => id);
    const [, newlyDead] = differenceOf(old?.dead, now?.dead, ({ incarnation }) => incarnation);
    // An old death is listed again when the row of the incarnation after it is deleted.
    const lapsed = newlyDead.filter(({ endsAt }) => endsAt >= before.at);
    const [gone] = differenceOf(missing, lapsed, ({ id }) => id);
    const earlier = new Map(old?.members.map((member) => [member.id, member]));
    const change = (member: DeadMember, event: Change['event'], side: 'from' | 'to'): Change => {
      const server = [member.address, member.label].filter(Boolean).join(', ');
      return { ...group, event, [side]: member.id, server };
    };
    return [
      ...gone.map((member) => change(member, member.endsAt > readBy ? 'left' : 'absent', 'from')),
      ...lapsed.map((member) => change(member, 'lapsed', 'from')),
      ...joined.map((member) => change(member, 'joined', 'to')),
      ...(now?.members ?? []).flatMap((member) => {
        const previous = earlier.get(member.id) ?? member;
        const status = statusOf(member);
        return [
          previous.incarnation === member.incarnation ? [] : change(member, 'rejoined', 'to'),
          statusOf(previous) === status ? [] : change(member, status, 'to'),
        ].flat();
      }),
    ];
  });
}

/** Compares only living sessions, because the rows of ended ones stay in the table for days. */
function sessionChanges(before: Overview, after: Overview): Change[] {
  const living = ({ sessions, at }: Overview) => sessions.filter(({ endsAt }) => endsAt > at);
  const [gone, come] = differenceOf(living(before), living(after), ({ id }) => id);
  const change = ({ id, label }: SessionView, event: Change['event']): Change => ({
    kind: 'session',
    name: id,
    event,
    to: label,
  });
  return [
    ...gone.map((session) => change(session, 'ended')),
    ...come.map((session) => change(session, 'appeared')),
  ];
}

function keyOf({ kind, name, part }: Pick<HeldResource, 'kind' | 'name' | 'part'>): string {
  return JSON.stringify([kind, name, part]);
}

/** Pairs elements by key. One that is missing from the other list is paired with `undefined`. */
function pairs<Item>(
  before: readonly Item[],
  after: readonly Item[],
  keyOfItem: (item: Item) => string,
): [Item | undefined, Item | undefined][] {
  const byKey = (items: readonly Item[]) => new Map(items.map((item) => [keyOfItem(item), item]));
  const [old, now] = [byKey(before), byKey(after)];
  return [...new Set([...old.keys(), ...now.keys()])].map((key) => [old.get(key), now.get(key)]);
}

/** Returns the elements that are only in `before`, and those that are only in `after`. */
function differenceOf<Item>(
  before: readonly Item[] = [],
  after: readonly Item[] = [],
  keyOfItem: (item: Item) => string,
): [Item[], Item[]] {
  const [old, now] = [new Set(before.map(keyOfItem)), new Set(after.map(keyOfItem))];
  return [
    before.filter((item) => !now.has(keyOfItem(item))),
    after.filter((item) => !old.has(keyOfItem(item))),
  ];
}
