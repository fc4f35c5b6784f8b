import { describe, expect, it } from 'vitest';
import { checkWatch, type Subscription, type WatchEvent, type WatchTruth } from './watch.ts';

const stateOf = (version: number) => `value ${version}`;

/** Version n becomes current between 10 n and 10 n + 5. */
function truthOf(versions: number, compactedThrough = 0): WatchTruth {
  const log = Array.from({ length: versions }, (_, index) => ({
    version: index + 1,
    value: stateOf(index + 1),
    calledAt: 10 * (index + 1),
    returnedAt: 10 * (index + 1) + 5,
  }));
  return { log, compactedThrough };
}

const shown = (version: number, kind: WatchEvent['kind'] = 'version'): WatchEvent => ({
  kind,
  version,
  value: stateOf(version),
  at: 10 * version + 3,
});

const watching = (events: readonly WatchEvent[], after = 0): Subscription => ({
  watcher: 'x',
  from: { kind: 'cursor', after },
  delivery: 'every',
  events,
  caughtUp: true,
});

describe('a watch', () => {
  it.each<[string, WatchTruth, Subscription, number]>([
    ['shows every version', truthOf(3), watching([shown(1), shown(2), shown(3)]), 4],
    ['resumes after its cursor', truthOf(4), watching([shown(3), shown(4)], 2), 3],
    ['shows nothing if nothing is new', truthOf(2), watching([], 2), 1],
    [
      'is reset if missed versions are gone',
      truthOf(9, 6),
      watching([shown(1), shown(8, 'reset'), shown(9)]),
      4,
    ],
    [
      'can skip versions if it only promises the latest',
      truthOf(9),
      { ...watching([shown(2), shown(9)]), delivery: 'latest' },
      3,
    ],
    [
      'can start with the current version or a newer one',
      truthOf(4),
      { ...watching([shown(3), shown(4)]), from: { kind: 'current', at: 27 } },
      3,
    ],
    [
      'can start with the version that was current',
      truthOf(3),
      { ...watching([shown(2), shown(3)]), from: { kind: 'current', at: 26 } },
      3,
    ],
    [
      'can start with a version that is being replaced',
      truthOf(3),
      { ...watching([shown(1), shown(2), shown(3)]), from: { kind: 'current', at: 25 } },
      4,
    ],
    [
      'can show a version while it is being published',
      truthOf(1),
      watching([{ ...shown(1), at: 10 }]),
      2,
    ],
    [
      'can miss the last version if it was stopped',
      truthOf(4),
      { ...watching([shown(1)]), caughtUp: false },
      1,
    ],
  ])('%s', (_, truth, subscription, facts) => {
    expect(checkWatch(truth, [subscription])).toEqual({ ok: true, checked: facts });
  });
});

describe('a watch that breaks its promise', () => {
  it.each<[string, string, WatchTruth, Subscription]>([
    ['never-published', 'after the last', truthOf(1), watching([shown(1), shown(2)])],
    ['wrong-value', 'under a version', truthOf(1), watching([{ ...shown(1), value: 'other' }])],
    ['before-published', 'was possible', truthOf(1), watching([{ ...shown(1), at: 9 }])],
    [
      'stale-start',
      'without a cursor',
      truthOf(3),
      { ...watching([shown(1), shown(2), shown(3)]), from: { kind: 'current', at: 27 } },
    ],
    ['out-of-order', 'by versions', truthOf(2), watching([shown(1), shown(2), shown(1)])],
    ['out-of-order', 'by a reset', truthOf(3, 3), watching([shown(3, 'reset'), shown(2, 'reset')])],
    ['repeated', 'within a subscription', truthOf(2), watching([shown(1), shown(1), shown(2)])],
    ['repeated', 'after its cursor', truthOf(2), watching([shown(1), shown(2)], 1)],
    ['not-resumed', 'after its cursor', truthOf(4), watching([shown(4)], 2)],
    ['gap', 'between two events', truthOf(3), watching([shown(1), shown(3)])],
    ['gap', 'even if the missing version is gone', truthOf(3, 2), watching([shown(1), shown(3)])],
    [
      'needless-reset',
      'over readable versions',
      truthOf(3),
      watching([shown(1), shown(3, 'reset')]),
    ],
    [
      'needless-reset',
      'at the first version that is not gone',
      truthOf(9, 6),
      watching([shown(7, 'reset')], 6),
    ],
    ['last-state-missing', 'after quiet', truthOf(3), watching([shown(1), shown(2)])],
    ['last-state-missing', 'in silence', truthOf(3), watching([])],
  ])('fails with %s: %s', (anomaly, _, truth, subscription) => {
    expect(checkWatch(truth, [subscription])).toMatchObject({ ok: false, anomaly });
  });

  it('is not checked with an incomplete log', () => {
    const { log } = truthOf(3);
    const broken = { log: log.toSpliced(1, 1), compactedThrough: 0 };
    expect(checkWatch(broken, [])).toEqual({
      ok: false,
      anomaly: 'log-broken',
      explanation: 'version 1 is followed by 3',
    });
  });
});
