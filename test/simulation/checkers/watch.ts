import type { Interval } from './history.ts';
import { failed, passed, type Verdict } from './verdict.ts';

/**
 * A version of the resource, according to the table. It became current between `calledAt` and
 * `returnedAt`. A simulator, which knows the exact time, sets both to that.
 */
export interface LoggedVersion extends Interval {
  readonly version: number;
  /** Value as canonical text. A deletion is also a value. */
  readonly value: string;
}

export interface WatchTruth {
  /** All versions in ascending order. */
  readonly log: readonly LoggedVersion[];
  /** Versions up to this one are gone, 0 if none is. */
  readonly compactedThrough: number;
}

export interface WatchEvent {
  /** A `reset` announces that earlier versions were skipped. */
  readonly kind: 'version' | 'reset';
  readonly version: number;
  readonly value: string;
  readonly at: number;
}

/** A single run of a watcher, from its start or cursor until it stopped. */
export interface Subscription {
  readonly watcher: string;
  readonly from:
    | { readonly kind: 'cursor'; readonly after: number }
    /** Starts with the version that was current at that time, or a later one. */
    | { readonly kind: 'current'; readonly at: number };
  /** Guarantee of the watcher: every version, or only the latest ones. */
  readonly delivery: 'every' | 'latest';
  readonly events: readonly WatchEvent[];
  /** True if it ran long enough that it must have seen the last version. */
  readonly caughtUp: boolean;
}

export type WatchAnomaly =
  | 'log-broken'
  | 'never-published'
  | 'wrong-value'
  | 'before-published'
  | 'stale-start'
  | 'out-of-order'
  | 'repeated'
  | 'not-resumed'
  | 'gap'
  | 'needless-reset'
  | 'last-state-missing';

type WatchVerdict = Verdict<WatchAnomaly>;

/**
 * Checks the events of watchers: only published versions, in order, once, without unannounced gaps,
 * from the cursor to the last version. Counts events as facts, and subscriptions that must have the
 * last version.
 */
export function checkWatch(
  truth: WatchTruth,
  subscriptions: readonly Subscription[],
): WatchVerdict {
  const broken = truth.log.findIndex(
    ({ version }, index) => index > 0 && version !== (truth.log[index - 1]?.version ?? 0) + 1,
  );
  if (broken > 0) {
    const pair = truth.log.slice(broken - 1, broken + 1).map(({ version }) => version);
    return failed('log-broken', `version ${pair.join(' is followed by ')}`);
  }
  let checked = 0;
  for (const subscription of subscriptions) {
    const verdict = checkSubscription(truth, subscription);
    if (!verdict.ok) {
      return failed(verdict.anomaly, `${subscription.watcher} ${verdict.explanation}`);
    }
    checked += verdict.checked;
  }
  return passed(checked);
}

function checkSubscription(truth: WatchTruth, subscription: Subscription): WatchVerdict {
  const { from, events, caughtUp } = subscription;
  let last = from.kind === 'cursor' ? from.after : undefined;
  for (const [index, event] of events.entries()) {
    const verdict = checkTruthful(truth, event);
    if (!verdict.ok) return verdict;
    const placed =
      last === undefined
        ? checkStart(truth, subscription, event)
        : checkPlace(truth, subscription, event, last, index);
    if (!placed.ok) return placed;
    last = event.version;
  }
  const owed = truth.log.at(-1)?.version;
  if (caughtUp && owed !== undefined && last !== owed) {
    return failed('last-state-missing', `was left at ${last ?? 'nothing'}, not at ${owed}`);
  }
  return passed(events.length + (caughtUp ? 1 : 0));
}

/** Checks that an event has the published value, and did not come before its publication. */
function checkTruthful({ log }: WatchTruth, event: WatchEvent): WatchVerdict {
  const { version, value, at } = event;
  const published = log[version - (log[0]?.version ?? 0)];
  if (published === undefined) return failed('never-published', `was shown version ${version}`);
  if (published.value !== value) {
    return failed('wrong-value', `was shown ${value} as ${version}, which is ${published.value}`);
  }
  if (at < published.calledAt) {
    return failed(
      'before-published',
      `was shown version ${version} at ${at}, though published from ${published.calledAt} on`,
    );
  }
  return passed(1);
}

/** Checks the first event of a subscription without a cursor. */
function checkStart({ log }: WatchTruth, { from }: Subscription, event: WatchEvent): WatchVerdict {
  if (from.kind === 'cursor') return passed(1);
  const current = log.findLast(({ returnedAt }) => returnedAt < from.at);
  if (current === undefined || event.version >= current.version) return passed(1);
  return failed(
    'stale-start',
    `began at ${from.at} with version ${event.version}, when ${current.version} was current`,
  );
}

/** Checks that an event properly follows the previous one or the cursor. */
function checkPlace(
  { compactedThrough }: WatchTruth,
  { delivery }: Subscription,
  { kind, version }: WatchEvent,
  last: number,
  index: number,
): WatchVerdict {
  const order = `was shown version ${version} after ${last}`;
  if (version < last) return failed('out-of-order', order);
  if (kind === 'reset') {
    // Needless resets would hide gaps.
    if (last < compactedThrough || delivery === 'latest') return passed(1);
    return failed('needless-reset', `was reset to ${version} after ${last}, all being readable`);
  }
  if (version === last) return failed('repeated', order);
  if (version === last + 1 || delivery === 'latest') return passed(1);
  return failed(index === 0 ? 'not-resumed' : 'gap', order);
}
