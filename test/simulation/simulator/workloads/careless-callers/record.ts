import { labelOf } from '../../../../../lib/core/hold/row/rows.ts';
import { originalId } from '../../../../../lib/core/hold/row/tombstone.ts';
import type { Hold } from '../../../../../lib/index.ts';
import { checkExclusion } from '../../../checkers/exclusion.ts';
import {
  checkCleanup,
  checkLeases,
  checkNotices,
  checkPromptness,
  checkReleases,
  checkReports,
  checkTerms,
  type Delay,
  type Lease,
  type Release,
  type Report,
  type Term,
} from '../../../checkers/holds.ts';
import { SLOWEST_MS } from '../../faults.ts';
import type { CheckResult } from '../../workload.ts';
import type { Probe } from './probe.ts';
import { RowHistory, type Stay } from './row-history.ts';
import { checkWaits } from './waits.ts';

/** Others can be sure of an expiry only this much later, and its holder gives up as much sooner. */
const UNCERTAINTY_MS = 4_000;
/** The library may raise a shorter lease to this, if a round trip takes the whole timeout. */
const RAISED_LEASE_MS = 5_000;

/** A call, or the time until a hold's signal aborted. `toMs` is infinite until then. */
interface Activity {
  readonly probe: Probe;
  readonly name: string;
  readonly fromMs: number;
  toMs: number;
}

/** An entry, from the moment when its live owner gave it up until it stopped blocking others. */
type Leftover = Activity & Delay;

export interface Tenure extends Activity, Term {
  readonly record: ResourceRecord;
  readonly stay: Stay;
  /** All locks of the same call, if it took several. */
  parts?: readonly Tenure[];
  isLost: boolean;
}

/** Records what callers were told about one lock or election, and compares it with the table. */
export class ResourceRecord {
  readonly history: RowHistory;
  readonly tenures: Tenure[] = [];
  readonly #waits: Activity[] = [];
  /** Calls that may have the resource without a caller: exports, and waits for a further lock. */
  readonly #reservations: Activity[] = [];
  readonly #longestLeaseMs: number;
  readonly #releases: Release[] = [];
  readonly #reports: Report[] = [];
  /** Ids of holds that an operator has tried to end. */
  readonly #targets = new Set<string>();

  constructor(pk: string, longestLeaseMs: number) {
    this.#longestLeaseMs = longestLeaseMs;
    this.history = new RowHistory(pk);
  }

  /** Returns a function to call when the wait is over. */
  waiting(probe: Probe): () => void {
    return begin(this.#waits, probe);
  }

  /** Returns a function to call when the reservation is over. */
  reserving(probe: Probe): () => void {
    return begin(this.#reservations, probe);
  }

  /** From here on only the signal is watched: polling the hold would make it notice its end. */
  granted(probe: Probe, hold: Hold, leaseMs: number): Tenure {
    const { signal, token, grant } = hold;
    const name = `${grant.id} (token ${token})`;
    const stay = this.history.stays.find(
      (each) => each.id === grant.id && each.token === grant.entry.token,
    );
    if (stay === undefined) throw new Error(`the table never granted ${name}`);
    const times = { fromMs: probe.nowMs, toMs: Infinity, remainingMs: hold.remainingMs() };
    const isGuess = grant.entry.guess !== undefined;
    const tenure = { ...times, record: this, probe, name, stay, leaseMs, isGuess, isLost: false };
    const end = () => {
      tenure.toMs = probe.nowMs;
      tenure.isLost = !['released', 'converted'].includes(signal.reason.reason);
    };
    if (signal.aborted) end();
    else signal.addEventListener('abort', end);
    this.tenures.push(tenure);
    return tenure;
  }

  /** Notes the result of a release. For several locks, the worst truth counts. */
  released(tenure: Tenure, outcome: Release['outcome']): void {
    const truths = (tenure.parts ?? [tenure]).map((part) => part.record.#truthOf(part));
    const truth = (['ousted', 'disturbed'] as const).find((each) => truths.includes(each));
    this.#releases.push({ name: tenure.name, outcome, truth: truth ?? 'held' });
  }

  #truthOf(tenure: Tenure): Release['truth'] {
    const { probe, stay, isLost, toMs, parts } = tenure;
    const isDisturbed = isLost || this.#isTampered(stay);
    const isLast = this.tenures.findLast((each) => each.stay === stay) === tenure;
    const isSent = parts ? isLast && probe.removals.has(stay.attribute) : probe.nowMs > toMs;
    // A pass within the process sends nothing, and a late take can put a deleted entry back.
    // Nor can the holder tell its row from one that was created anew, and has given out its token again.
    const isTokenReused = this.history.stays.some(
      (each) => each.fromMs > stay.toMs && each.token === stay.token && each.id !== stay.id,
    );
    const isKnowable =
      isSent &&
      !isTokenReused &&
      this.history.stays.findLast(({ attribute }) => attribute === stay.attribute) === stay;
    const isOusted = stay.oustedAtMs < toMs && isKnowable;
    return isOusted ? 'ousted' : isDisturbed ? 'disturbed' : 'held';
  }

  /** Call this before an operator ends a hold. */
  ending(probe: Probe, shownId: string, isImmediate: boolean): void {
    const id = originalId(shownId);
    this.#targets.add(id);
    for (const stay of this.history.stays) {
      if (isImmediate && stay.id === id) stay.forcedAtMs = Math.min(stay.forcedAtMs, probe.nowMs);
    }
  }

  /** Notes the tokens that a call returned. Only `explain()` may list dead holders. */
  reported(probe: Probe, call: 'leader' | 'explain', fromMs: number, shown: number[]): void {
    const showsDead = call === 'explain';
    const allowed = this.history.stays.filter((stay) => {
      const expiryMs = Math.max(stay.untilMs, this.history.heartbeatOf(stay).expiresAtMs);
      return stay.toMs >= fromMs && (showsDead || expiryMs + UNCERTAINTY_MS >= fromMs);
    });
    const required = this.tenures
      .filter(
        (each) => each.fromMs <= fromMs && awareUntilMs(each, this.#longestLeaseMs) === probe.nowMs,
      )
      .filter(({ stay }) => !this.#isTampered(stay));
    this.#reports.push({
      name: `${call}() of ${probe.label} at ${fromMs} ms`,
      shown,
      allowed: allowed.flatMap(({ token }) => token ?? []),
      required: required.flatMap(({ stay }) => stay.token ?? []),
    });
  }

  check(probes: readonly Probe[]): readonly CheckResult[] {
    const signals = this.tenures.map((tenure) => {
      const { name: holder, fromMs, stay } = tenure;
      const safeUntilMs = Math.min(awareUntilMs(tenure, this.#longestLeaseMs), stay.forcedAtMs);
      return { holder, token: stay.token ?? 0, fromMs, safeUntilMs };
    });
    const leftovers = probes.flatMap((probe) => this.#leftoversOf(probe));
    const verdicts = {
      signals: checkExclusion(signals.filter((each) => each.safeUntilMs > each.fromMs)),
      leases: checkLeases(this.tenures.flatMap((tenure) => this.#leaseOf(tenure))),
      terms: checkTerms(this.tenures.flatMap(termOf)),
      notices: checkNotices(this.tenures.flatMap(noticeOf)),
      cleanup: checkCleanup(leftovers),
      removals: checkPromptness(leftovers.flatMap(removalOf), SLOWEST_MS),
      releases: checkReleases(this.#releases),
      reports: checkReports(this.#reports),
      ...checkWaits({
        history: this.history,
        probes,
        waits: this.#waits.map(whileAlive),
        uses: [...this.tenures, ...this.#reservations].map(whileAlive),
        longestLeaseMs: this.#longestLeaseMs,
      }),
    };
    return Object.entries(verdicts).map(([name, verdict]) => ({
      name: `${name} of ${this.history.pk}`,
      verdict,
    }));
  }

  #isTampered({ id, fromMs }: Stay, untilMs = Infinity): boolean {
    const isDeleted = this.history.deletionsMs.some((atMs) => atMs >= fromMs && atMs <= untilMs);
    return isDeleted || this.#targets.has(id);
  }

  #leaseOf(tenure: Tenure): Lease[] {
    const { probe, stay, fromMs, toMs, isLost, parts } = tenure;
    // The loss of one lock ends the renewal of the others.
    const isAbandoned = parts?.some((part) => part.toMs < toMs);
    const lostAtMs = isLost && !isAbandoned && !this.#isTampered(stay, toMs) ? toMs : undefined;
    return [
      {
        ...tenure,
        grantedAtMs: fromMs,
        isUsed: parts !== undefined,
        lostAtMs,
        faults: probe.faults,
      },
    ];
  }

  #leftoversOf(probe: Probe): Leftover[] {
    const { faults, aliveUntilMs } = probe;
    const own = this.history.stays.filter(({ id }) => labelOf(id) === probe.label);
    return own.flatMap((stay) => {
      const loss = this.tenures.find((tenure) => tenure.stay === stay && tenure.isLost);
      const fromMs = Math.min(
        loss?.toMs ?? Infinity,
        probe.removals.get(stay.attribute)?.[0]?.fromMs ?? Infinity,
      );
      // An entry that a late request adds after its removal has no owner. Waiters deal with it.
      if (fromMs === Infinity || fromMs < stay.fromMs) return [];
      const leaseEndMs = stay.isGuess ? 0 : stay.untilMs - UNCERTAINTY_MS;
      const { atMs, expiresAtMs } = this.history.heartbeatOf(stay);
      const renewedMs = Math.min(atMs, expiresAtMs - UNCERTAINTY_MS);
      const toMs = Math.min(stay.toMs, aliveUntilMs, Math.max(leaseEndMs, renewedMs));
      return [{ name: stay.attribute, probe, fromMs, toMs, faults }];
    });
  }
}

function begin(activities: Activity[], probe: Probe): () => void {
  const activity = { probe, name: probe.label, fromMs: probe.nowMs, toMs: Infinity };
  activities.push(activity);
  return () => {
    activity.toMs = Math.min(activity.toMs, probe.nowMs);
  };
}

function termOf(tenure: Tenure): Term[] {
  return [{ ...tenure, leaseMs: Math.max(tenure.leaseMs, RAISED_LEASE_MS) }];
}

/** Returns the time for which a holder worked on after an operator had taken its entry. */
function noticeOf(tenure: Tenure): Delay[] {
  const { probe, stay } = tenure;
  if (stay.oustedAtMs === Infinity) return [];
  return [{ ...whileAlive(tenure), fromMs: stay.oustedAtMs, faults: probe.faults }];
}

/** Returns the time from the first attempt of a release. Only attempts and pauses excuse it. */
function removalOf({ probe, name, toMs }: Leftover): Delay[] {
  const attempts = probe.removals.get(name) ?? [];
  if (attempts[0] === undefined || !name.startsWith('held:')) return [];
  return [{ name, fromMs: attempts[0].fromMs, toMs, faults: [...attempts, ...probe.incidents] }];
}

function whileAlive(activity: Activity): Activity {
  return { ...activity, toMs: Math.min(activity.toMs, activity.probe.aliveUntilMs) };
}

/**
 * Returns the time until which a signal said "held" although it could have aborted. No timer fires
 * during a pause, and after a suspension all timers are late.
 */
function awareUntilMs(tenure: Tenure, longestLeaseMs: number): number {
  let { toMs } = whileAlive(tenure);
  for (const incident of tenure.probe.incidents.toReversed()) {
    const isPaused = incident.kind === 'pause' && incident.toMs + 1 >= toMs;
    const isLate = incident.kind === 'suspend' && incident.toMs + longestLeaseMs >= toMs;
    if (isPaused || isLate) toMs = Math.min(toMs, incident.fromMs);
  }
  return toMs;
}
