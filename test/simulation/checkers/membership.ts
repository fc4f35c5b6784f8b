import { groupBy } from './group-by.ts';
import { failed, passed, type Verdict } from './verdict.ts';

/** An incarnation of a member, in true time. */
export interface Member {
  readonly id: string;
  /** Times at which its heartbeats took effect in the table. */
  readonly beatsMs: readonly number[];
  /** Time at which it crashed or left. `undefined` if it lived until the end. */
  readonly endedMs?: number;
  /** Time at which its lease first ran out. From then on, a view may leave it out. */
  readonly lapsedMs?: number;
}

/** A change of the group's rows. */
export interface MemberChange {
  readonly member: string;
  readonly kind: 'joined' | 'left' | 'removed';
  readonly atMs: number;
  /** First revision published after the change, `Infinity` if there was none. */
  readonly revision: number;
}

/** View of an observer, from its beginning until the next one. */
export interface View {
  readonly observer: string;
  readonly revision: number;
  readonly members: readonly string[];
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface MembershipRun {
  readonly members: readonly Member[];
  /** Changes in the order in which they took effect. */
  readonly changes: readonly MemberChange[];
  /** Views in the order in which they were shown. */
  readonly views: readonly View[];
  /** Observers that were running at the end and must have a current view. */
  readonly observers: readonly string[];
  readonly endMs: number;
  /** Time after which a member that ended must be gone from all views. */
  readonly goneWithinMs: number;
  /** Time after a heartbeat in which a member must not be removed. */
  readonly aliveForMs: number;
  /** Time after the last change within which all views must agree. */
  readonly agreeWithinMs: number;
}

export type MembershipAnomaly =
  | 'ended-member-stayed'
  | 'live-member-removed'
  | 'unknown-member'
  | 'view-older-than-revision'
  | 'view-went-back'
  | 'observer-without-view'
  | 'views-differ';

type MembershipVerdict = Verdict<MembershipAnomaly>;

/** Checks that members that crashed or left are gone from every view in time. */
export function checkCompleteness(run: MembershipRun): MembershipVerdict {
  let checked = 0;
  for (const { id, endedMs } of run.members) {
    if (endedMs === undefined) continue;
    const deadlineMs = endedMs + run.goneWithinMs;
    const late = run.views.filter(({ untilMs }) => untilMs > deadlineMs);
    const bad = late.find(({ members }) => members.includes(id));
    if (bad !== undefined) {
      return failed(
        'ended-member-stayed',
        `${id} ended at ${endedMs} ms and was due to be gone by ${deadlineMs} ms: ${say(bad)}`,
      );
    }
    checked += late.length;
  }
  return passed(checked);
}

/** Checks that no member was removed soon after a heartbeat. Counts removals as facts. */
export function checkAccuracy(run: MembershipRun): MembershipVerdict {
  const members = new Map(run.members.map((member) => [member.id, member]));
  const removals = run.changes.filter(({ kind }) => kind === 'removed');
  for (const { member, atMs } of removals) {
    const beatsMs = members.get(member)?.beatsMs ?? [];
    const lastMs = Math.max(...beatsMs.filter((beatMs) => beatMs <= atMs));
    if (atMs - lastMs >= run.aliveForMs) continue;
    return failed(
      'live-member-removed',
      `${member} was removed at ${atMs} ms, ${atMs - lastMs} ms after a beat; ` +
        `its lease is ${run.aliveForMs} ms`,
    );
  }
  return passed(removals.length);
}

/**
 * Checks that a view has every change up to its revision, perhaps newer ones, and none from the
 * future, and that no observer returns to an older revision or to an earlier state of a member.
 * Counts views as facts.
 */
export function checkFreshness({ changes, views, members }: MembershipRun): MembershipVerdict {
  const lapses = new Map(members.map(({ id, lapsedMs }) => [id, lapsedMs]));
  /** Number of a member's changes that an observer has certainly shown. */
  const shownChanges = new Map<string, number>();
  const changesByMember = groupBy(changes, ({ member }) => member);
  const revisions = new Map<string, number>();
  for (const view of views) {
    const before = revisions.get(view.observer) ?? 0;
    if (view.revision < before) return failed('view-went-back', `${say(view)}, after ${before}`);
    revisions.set(view.observer, view.revision);

    const stranger = view.members.find((member) => !changesByMember.has(member));
    if (stranger !== undefined) return failed('unknown-member', `${stranger}: ${say(view)}`);
    for (const [member, history] of changesByMember) {
      const shown = view.members.includes(member);
      if (!shown && (lapses.get(member) ?? Infinity) <= view.fromMs) continue;
      if (possiblePresence(history, view).has(shown)) {
        const key = `${view.observer} ${member}`;
        let count = shownChanges.get(key) ?? 0;
        if (isJoin(history[count - 1]) !== shown) count += 1;
        shownChanges.set(key, count);
        if (count === 0 || (history[count - 1]?.atMs ?? Infinity) <= view.fromMs) continue;
        return failed('view-went-back', `${member} is as it was before: ${say(view)}`);
      }
      const state = shown ? 'still or already' : 'not, or no longer,';
      return failed('view-older-than-revision', `${member} is ${state} in it: ${say(view)}`);
    }
  }
  return passed(views.length);
}

/** Decides if a member can or must be in a view. Any state since its revision is possible. */
function possiblePresence(
  history: readonly MemberChange[],
  { revision, fromMs }: View,
): ReadonlySet<boolean> {
  const certain = history.findLast((change) => change.revision <= revision);
  const newer = history.filter((change) => change.revision > revision && change.atMs <= fromMs);
  return new Set([isJoin(certain), ...newer.map(isJoin)]);
}

/** Checks that all observers have the true members at the end. Counts observers as facts. */
export function checkConvergence(run: MembershipRun): MembershipVerdict {
  const lastMs = run.changes.at(-1)?.atMs ?? 0;
  if (lastMs + run.agreeWithinMs > run.endMs) return passed(0);
  const last = new Map(run.changes.map((change) => [change.member, change]));
  const group = [...last.values()].filter(isJoin).map(({ member }) => member);
  for (const observer of run.observers) {
    const view = run.views.findLast((shown) => shown.observer === observer);
    if (view === undefined || view.untilMs < run.endMs) {
      return failed('observer-without-view', `${observer} shows nothing at ${run.endMs} ms`);
    }
    if (listed(view.members) === listed(group)) continue;
    return failed('views-differ', `the group is ${listed(group)}: ${say(view)}`);
  }
  return passed(run.observers.length);
}

function isJoin(change: MemberChange | undefined): boolean {
  return change?.kind === 'joined';
}

function listed(members: readonly string[]): string {
  return members.toSorted().join(', ');
}

function say({ observer, revision, members, fromMs, untilMs }: View): string {
  return (
    `${observer} showed revision ${revision} from ${fromMs} to ${untilMs} ms ` +
    `with ${members.length === 0 ? 'nobody' : listed(members)}`
  );
}
