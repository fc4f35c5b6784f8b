import { type MemberStatus, statusOf } from '../admin/member-status.ts';
import {
  CLAIMS,
  type HeldResource,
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
    | 'unclaimed'
    | 'awaited'
    | 'appeared'
    | 'ended'
    | 'joined'
    | 'left'
    | MemberStatus
    | 'published'
    | 'rollout'
    | 'run';
  /** Previous process, member, version or state. For a `run`, the process that ran it. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

/** Finds the changes between two scans, but not what appeared and disappeared in between. */
export function changesBetween(before: Overview, after: Overview): readonly Change[] {
  return [
    ...heldChanges(before.held, after.held),
    ...documentChanges(before, after),
    ...runChanges(before, after),
    ...memberChanges(before, after),
    ...sessionChanges(before, after),
  ];
}

function heldChanges(before: readonly HeldResource[], after: readonly HeldResource[]): Change[] {
  return pairs(before, after, keyOf).flatMap(([old, now]) => {
    const { kind, name, part } = (now ?? old) as HeldResource;
    // `runChanges` reports schedules, with the outcome of each run.
    if (kind === 'schedule') return [];
    const resource = { kind, name, part };
    const [lost, won] = differenceOf(old?.holders, now?.holders, ({ id }) => id);
    const [from, to] = [lost[0]?.label, won[0]?.label];
    const hasPassed = lost.length === 1 && won.length === 1 && from !== to;
    // A claim that is gone may have expired, and any process may have released it.
    const gone = kind === CLAIMS ? 'unclaimed' : 'released';
    const moves: Change[] = hasPassed
      ? [{ ...resource, event: 'passed', from, to }]
      : [
          ...lost.map(({ label }): Change => ({ ...resource, event: gone, from: label })),
          ...won.map(({ label }): Change => ({ ...resource, event: 'taken', to: label })),
        ];
    const [, joined] = differenceOf(old?.waiting, now?.waiting, (label) => label);
    return [
      ...moves,
      ...joined.map((label): Change => ({ ...resource, event: 'awaited', to: label })),
    ];
  });
}

function documentChanges(before: Overview, after: Overview): Change[] {
  return pairs(before.documents, after.documents, ({ name }) => name).flatMap(
    ([old, now]): Change[] => {
      if (now === undefined) return [];
      const document = { kind: 'config', name: now.name };
      if (old?.version !== now.version) {
        const from = old && `${old.version}`;
        return [{ ...document, event: 'published', from, to: `${now.version}` }];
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
      ({ token, outcome }) => `${token} ${outcome}`,
    );
    const { name = '' } = now ?? {};
    return changed.map(
      ({ by, outcome }): Change => ({
        kind: 'schedule',
        name,
        event: 'run',
        from: by,
        to: outcome,
      }),
    );
  });
}

function memberChanges(before: Overview, after: Overview): Change[] {
  return pairs(before.groups, after.groups, ({ name }) => name).flatMap(([old, now]) => {
    const group = { kind: 'group', name: now?.name ?? old?.name ?? '' };
    const [left, joined] = differenceOf(old?.members, now?.members, ({ id }) => id);
    const statuses = new Map(old?.members.map((member) => [member.id, statusOf(member)]));
    const changed = (now?.members ?? []).filter(
      (member) => statuses.has(member.id) && statuses.get(member.id) !== statusOf(member),
    );
    return [
      ...left.map(({ id }): Change => ({ ...group, event: 'left', from: id })),
      ...joined.map(({ id }): Change => ({ ...group, event: 'joined', to: id })),
      ...changed.map((member): Change => ({ ...group, event: statusOf(member), to: member.id })),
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
  const [old, now] = [before, after].map(
    (items) => new Map(items.map((item) => [keyOfItem(item), item])),
  ) as [Map<string, Item>, Map<string, Item>];
  return [...new Set([...old.keys(), ...now.keys()])].map((key) => [old.get(key), now.get(key)]);
}

/** Returns the elements that are only in `before`, and those that are only in `after`. */
function differenceOf<Item>(
  before: readonly Item[] = [],
  after: readonly Item[] = [],
  keyOfItem: (item: Item) => string,
): [Item[], Item[]] {
  const [old, now] = [before, after].map((items) => new Set(items.map(keyOfItem))) as [
    Set<string>,
    Set<string>,
  ];
  return [
    before.filter((item) => !now.has(keyOfItem(item))),
    after.filter((item) => !old.has(keyOfItem(item))),
  ];
}
