/** Checkers for the promises of holds beyond exclusion. All times are true time. */
import { failed, passed, type Verdict } from './verdict.ts';

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Uncertainty of the table's time, the safety margin, and a few round trips. */
const SLACK_MS = 2_500;
/** Longest time without faults that an entry may block others after its owner has given it up. */
const CLEANUP_MS = 5_000;
/** Longest time without faults that a waiter needs, beyond a lease, to pass everything dead. */
const TAKEOVER_MS = 15_000;
/** Longest time until a release is sent again, or a waiter notices that a lock is free. */
const PROMPT_MS = 1_000;
/** Longest time without faults until a holder notices that its entry is gone. */
const NOTICE_MS = 10 * 60_000;

/** Returns the parts of a span that none of the others cover. Those may overlap. */
function gapsIn({ fromMs, toMs }: Span, others: readonly Span[]): readonly Span[] {
  const within = others.filter((other) => other.toMs > fromMs && other.fromMs < toMs);
  const gaps: Span[] = [];
  let atMs = fromMs;
  for (const other of within.sort((one, another) => one.fromMs - another.fromMs)) {
    if (other.fromMs > atMs) gaps.push({ fromMs: atMs, toMs: other.fromMs });
    atMs = Math.max(atMs, other.toMs);
  }
  return toMs > atMs ? [...gaps, { fromMs: atMs, toMs }] : gaps;
}

/** Returns how much of a span is not covered by any of the faults. */
export function healthyMs(span: Span, faults: readonly Span[]): number {
  return gapsIn(span, faults).reduce((sumMs, { fromMs, toMs }) => sumMs + toMs - fromMs, 0);
}

export interface Lease {
  readonly name: string;
  /** The lease that the caller asked for. */
  readonly leaseMs: number;
  readonly grantedAtMs: number;
  readonly remainingMs: number;
  /** True if it was held before the caller got it, like the first of several locks. */
  readonly isUsed?: boolean;
  /** Set if the hold was lost without an operator's doing. */
  readonly lostAtMs: number | undefined;
  /** Times when the holder was paused or its requests failed. */
  readonly faults: readonly Span[];
}

/**
 * Checks that a hold begins with about 90% of its lease or more, and is lost only after faults that
 * took about half of it.
 */
export function checkLeases(leases: readonly Lease[]): Verdict<'short-lease' | 'needless-loss'> {
  for (const { name, leaseMs, grantedAtMs, remainingMs, isUsed, lostAtMs, faults } of leases) {
    const faultyMs = (toMs: number) =>
      Math.round(leaseMs - healthyMs({ fromMs: toMs - leaseMs, toMs }, faults));
    if (!isUsed && remainingMs + faultyMs(grantedAtMs) < 0.9 * leaseMs - SLACK_MS) {
      return failed('short-lease', `${name} began with ${remainingMs} of ${leaseMs} ms`);
    }
    if (lostAtMs !== undefined && faultyMs(lostAtMs) <= Math.max(0, leaseMs / 2 - SLACK_MS)) {
      const cause = `faults in ${faultyMs(lostAtMs)} of the last ${leaseMs} ms`;
      return failed('needless-loss', `${name} was lost at ${lostAtMs} ms, with ${cause}`);
    }
  }
  return passed(leases.length);
}

/** The time that a new hold claims to have left. */
export interface Term extends Pick<Lease, 'name' | 'leaseMs' | 'remainingMs'> {
  /** True if its end was guessed. Others then time the lease itself, which leaves no slack. */
  readonly isGuess: boolean;
}

/** Checks that no hold begins with more than its lease. */
export function checkTerms(terms: readonly Term[]): Verdict<'overlong-hold'> {
  const long = terms.find(
    (each) => each.remainingMs > each.leaseMs + (each.isGuess ? 0 : SLACK_MS),
  );
  if (long === undefined) return passed(terms.length);
  return failed(
    'overlong-hold',
    `${long.name} began with ${long.remainingMs} of ${long.leaseMs} ms`,
  );
}

/** The time that a live process took to react, and the faults that excuse parts of it. */
export interface Delay extends Span {
  readonly name: string;
  readonly faults: readonly Span[];
}

/** Checks the delays from the removal of a holder's entry until its signal aborts. */
export function checkNotices(delays: readonly Delay[]): Verdict<'never-told'> {
  const late = delays.find((each) => healthyMs(each, each.faults) > NOTICE_MS);
  if (late === undefined) return passed(delays.length);
  return failed(
    'never-told',
    `${late.name} was gone at ${late.fromMs} ms, and in use at ${late.toMs} ms`,
  );
}

/** Checks that no delay goes on for more than a second after a fault, plus `travelMs`. */
export function checkPromptness(delays: readonly Delay[], travelMs: number): Verdict<'slow'> {
  for (const delay of delays) {
    const gap = gapsIn(delay, delay.faults).find(
      ({ fromMs, toMs }) => toMs - fromMs > PROMPT_MS + travelMs,
    );
    if (gap === undefined) continue;
    return failed('slow', `nothing held up ${delay.name} from ${gap.fromMs} to ${gap.toMs} ms`);
  }
  return passed(delays.length);
}

/** Checks that owners remove the entries of their lost, released and abandoned holds and waits. */
export function checkCleanup(leftovers: readonly Delay[]): Verdict<'orphan'> {
  const orphan = leftovers.find((each) => healthyMs(each, each.faults) > CLEANUP_MS);
  if (orphan === undefined) return passed(leftovers.length);
  const { name, fromMs, toMs } = orphan;
  return failed('orphan', `${name} was given up at ${fromMs} ms, and still counted at ${toMs} ms`);
}

export interface Queue {
  readonly waits: readonly Delay[];
  /** Times when a caller had the resource, and moments when the table granted it. */
  readonly uses: readonly Span[];
  readonly longestLeaseMs: number;
}

/** Checks that a resource with a live waiter never lies unused for much longer than a lease. */
export function checkProgress({ waits, uses, longestLeaseMs }: Queue): Verdict<'starved'> {
  for (const wait of waits) {
    const gap = gapsIn(wait, uses).find(
      (each) => healthyMs(each, wait.faults) > longestLeaseMs + TAKEOVER_MS,
    );
    if (gap === undefined) continue;
    return failed('starved', `${wait.name} waited for no one from ${gap.fromMs} to ${gap.toMs} ms`);
  }
  return passed(waits.length);
}

/** Result of `release()` or `using()`, and the facts. */
export interface Release {
  readonly name: string;
  readonly outcome: 'released' | 'lost';
  /** `ousted`: the entry was taken away before the call. `disturbed`: either is right. */
  readonly truth: 'held' | 'ousted' | 'disturbed';
}

export function checkReleases(releases: readonly Release[]): Verdict<'wrong-outcome'> {
  const wrong = releases.find(
    ({ outcome, truth }) => truth === (outcome === 'lost' ? 'held' : 'ousted'),
  );
  if (wrong === undefined) return passed(releases.length);
  return failed('wrong-outcome', `${wrong.name} was ${wrong.truth}, but reported ${wrong.outcome}`);
}

/** Result of `leader()` or `explain()`, and the facts, as tokens. */
export interface Report {
  readonly name: string;
  readonly shown: readonly number[];
  /** Holds that were valid during the whole call. */
  readonly required: readonly number[];
  /** Holds that may have been valid at some moment of the call. */
  readonly allowed: readonly number[];
}

export function checkReports(reports: readonly Report[]): Verdict<'dead-shown' | 'holder-hidden'> {
  for (const { name, shown, required, allowed } of reports) {
    const dead = shown.find((token) => !allowed.includes(token));
    if (dead !== undefined) return failed('dead-shown', `${name} showed token ${dead}`);
    const hidden = required.find((token) => !shown.includes(token));
    if (hidden !== undefined) return failed('holder-hidden', `${name} left out token ${hidden}`);
  }
  return passed(reports.length);
}
