import { MEMBER } from '../../../../lib/core/table/schema.ts';
import { HEAD, type MemberRow, memberRowOf, membersOf } from '../../../../lib/group/rows.ts';
import type { VirtualClock } from '../../../../lib/testing/virtual-clock.ts';
import {
  checkAccuracy,
  checkConvergence,
  checkFreshness,
  type Member,
  type MemberChange,
  type MembershipRun,
  type View,
} from '../../checkers/membership.ts';
import type { RowChange } from '../table.ts';
import type { CheckResult } from '../workload.ts';

type Mutable<Type> = { -readonly [Field in keyof Type]: Type[Field] };

/** One incarnation of a member, according to the table. */
interface IncarnationRecord extends Member {
  readonly beatsMs: number[];
  lapsedMs?: number;
}

export interface GroupBounds {
  /** Time for which a member counts as alive after a heartbeat. */
  readonly leaseMs: number;
  /** Time for which the member itself claims to be alive. */
  readonly promisedMs: number;
  /** Time after the last change within which all views must agree. */
  readonly agreeWithinMs: number;
}

/** Allowance for the drift of an observer's clock. */
const RATE_MARGIN = 0.999;

/** The true history of a group, based on requests that took effect, and the views of observers. */
export class GroupRecord {
  readonly #bounds: GroupBounds;
  readonly #incarnations = new Map<string, IncarnationRecord>();
  readonly #changes: Mutable<MemberChange>[] = [];
  readonly #kills: MemberChange[] = [];
  readonly #ghosts = new Set<string>();
  readonly #over = new Set<string>();
  readonly #views: Mutable<View>[] = [];
  /** Current rows. */
  readonly #rows = new Map<string, MemberRow>();
  #present: ReadonlySet<string> = new Set<string>();
  readonly #observers = new Set<string>();
  #clock: VirtualClock | undefined;
  #endMs: number | undefined;

  constructor(bounds: GroupBounds) {
    this.#bounds = bounds;
  }

  get joins(): number {
    return this.#changes.filter(({ kind }) => kind === 'joined').length;
  }

  get kills(): number {
    return this.#kills.length;
  }

  begin(clock: VirtualClock): void {
    this.#clock ??= clock;
  }

  /** Call this when all views should agree. Later events are not checked. */
  end(observers: readonly string[]): void {
    for (const observer of observers) this.#observers.add(observer);
    this.#endMs ??= this.#nowMs();
  }

  show(observer: string, revision: number, members: readonly string[]): void {
    if (this.#endMs !== undefined) return;
    const nowMs = this.#nowMs();
    const before = this.#views.findLast((view) => view.observer === observer);
    if (before !== undefined) before.untilMs = nowMs;
    this.#views.push({ observer, revision, members, fromMs: nowMs, untilMs: Infinity });
  }

  onChange(change: RowChange): void {
    if (this.#endMs !== undefined) return;
    const { sk, attributes } = change;
    const [before, after] = [change.before, change.after].map((row) => Number(row?.revision ?? 0));
    // Sweeps also write to this row, but don't announce a change.
    if (sk === HEAD && before !== after) this.#onHead(after ?? 0);
    if (!sk.startsWith(MEMBER)) return;
    const id = sk.split('#').at(-1) ?? '';
    const memberRow = attributes && memberRowOf(attributes);
    // A late copy of a join recreates a deleted row, but the member is gone and must not be shown.
    if (this.#over.has(id) && !this.#rows.has(id)) this.#ghosts.add(id);
    this.#onBeat(id, memberRow);
    if (memberRow === undefined) this.#rows.delete(id);
    else this.#rows.set(id, memberRow);
    const stored = membersOf([...this.#rows.values()]).map(({ incarnation }) => incarnation);
    this.#onMembers(stored.filter((incarnation) => !this.#ghosts.has(incarnation)));
  }

  check(): readonly CheckResult[] {
    const { leaseMs, agreeWithinMs } = this.#bounds;
    const endMs = this.#endMs ?? this.#nowMs();
    const run: MembershipRun = {
      members: [...this.#incarnations.values()],
      changes: this.#changes,
      views: this.#views.map((view) => this.#limited(view, endMs)),
      observers: [...this.#observers],
      endMs,
      // The check that views agree at the end covers members that have left.
      goneWithinMs: Infinity,
      aliveForMs: leaseMs * RATE_MARGIN,
      agreeWithinMs,
    };
    return [
      { name: 'accuracy', verdict: checkAccuracy({ ...run, changes: this.#kills }) },
      { name: 'freshness', verdict: checkFreshness(run) },
      {
        name: 'convergence',
        verdict: checkConvergence({ ...run, changes: this.#withExpiries(endMs) }),
      },
    ];
  }

  /** Returns the changes, as if each dead member that no sweep has found was removed in time. */
  #withExpiries(endMs: number): readonly MemberChange[] {
    const startWallMs = (this.#clock?.wallMs() ?? 0) - this.#nowMs();
    const expiries = [...this.#present].flatMap((member): MemberChange[] => {
      const expiryMs = (this.#rows.get(member)?.expiresAt ?? Infinity) - startWallMs;
      const joinedMs = this.#changes.findLast((change) => change.member === member)?.atMs ?? 0;
      const atMs = Math.max(expiryMs, joinedMs);
      return atMs < endMs ? [{ member, kind: 'removed', atMs, revision: Infinity }] : [];
    });
    return [...this.#changes, ...expiries].sort((one, other) => one.atMs - other.atMs);
  }

  #limited(view: View, endMs: number): View {
    if (view.untilMs !== Infinity) return view;
    // Only observers that must have a view at the end count until then.
    return { ...view, untilMs: this.#observers.has(view.observer) ? endMs : view.fromMs };
  }

  #onBeat(id: string, memberRow: MemberRow | undefined): void {
    const nowMs = this.#nowMs();
    // A late copy of its first heartbeat does not revive an ended incarnation.
    if (this.#over.has(id)) return;
    if (memberRow === undefined || memberRow.endedAt !== undefined) {
      this.#over.add(id);
      const isKill = memberRow !== undefined;
      if (isKill)
        this.#kills.push({ member: id, kind: 'removed', atMs: nowMs, revision: Infinity });
      return;
    }
    const known: IncarnationRecord = this.#incarnations.get(id) ?? { id, beatsMs: [] };
    this.#incarnations.set(id, known);
    const startWallMs = (this.#clock?.wallMs() ?? 0) - nowMs;
    // A late heartbeat counts from the time when it was sent, as it does for its sender.
    const promisedMs = memberRow.expiresAt - this.#bounds.promisedMs - startWallMs;
    if (nowMs <= (known.lapsedMs ?? nowMs)) known.lapsedMs = memberRow.expiresAt - startWallMs;
    known.beatsMs.push(Math.min(nowMs, promisedMs));
  }

  #onMembers(present: readonly string[]): void {
    const before = this.#present;
    this.#present = new Set(present);
    const common = { atMs: this.#nowMs(), revision: Infinity };
    for (const member of before) {
      if (!this.#present.has(member)) this.#changes.push({ member, kind: 'left', ...common });
    }
    for (const member of present) {
      if (!before.has(member)) this.#changes.push({ member, kind: 'joined', ...common });
    }
  }

  /** An observer that reads this revision and then the members sees all earlier changes. */
  #onHead(revision: number): void {
    for (let index = this.#changes.length - 1; index >= 0; index -= 1) {
      const change = this.#changes[index];
      if (change === undefined || change.revision !== Infinity) break;
      change.revision = revision;
    }
  }

  #nowMs(): number {
    return this.#clock?.monotonicMs() ?? 0;
  }
}
