import { describe, expect, it } from 'vitest';
import {
  checkAccuracy,
  checkCompleteness,
  checkConvergence,
  checkFreshness,
  type MemberChange,
  type MembershipRun,
  type View,
} from './membership.ts';
import { demand } from './verdict.ts';

const change = (
  member: string,
  kind: MemberChange['kind'],
  atMs: number,
  revision: number,
): MemberChange => ({ member, kind, atMs, revision });

const view = (
  observer: string,
  revision: number,
  members: readonly string[],
  fromMs: number,
  untilMs: number,
): View => ({ observer, revision, members, fromMs, untilMs });

const good: MembershipRun = {
  members: [
    { id: 'a', beatsMs: [10, 20, 30, 40, 50, 60, 70, 80, 90] },
    { id: 'b', beatsMs: [12, 22], endedMs: 25 },
  ],
  changes: [
    change('a', 'joined', 10, 1),
    change('b', 'joined', 12, 2),
    change('b', 'removed', 45, 3),
  ],
  views: [
    view('x', 0, [], 5, 13),
    // A view can be newer than its revision: b had joined, but was not announced.
    view('x', 1, ['a', 'b'], 13, 55),
    view('y', 2, ['a', 'b'], 14, 46),
    view('x', 3, ['a'], 55, 100),
    view('y', 2, ['a'], 46, 100),
  ],
  observers: ['x', 'y'],
  endMs: 100,
  goneWithinMs: 30,
  aliveForMs: 20,
  agreeWithinMs: 55,
};

describe('a group', () => {
  it('passes every check, with evidence for each', () => {
    demand(checkCompleteness(good), 2);
    demand(checkAccuracy(good), 1);
    demand(checkFreshness(good), 5);
    demand(checkConvergence(good), 2);
  });

  it('is not checked for convergence while it still changes', () => {
    const busy = { ...good, changes: [...good.changes, change('c', 'joined', 95, Infinity)] };
    expect(checkConvergence(busy)).toEqual({ ok: true, checked: 0 });
  });

  it.each<[string, string, Partial<MembershipRun>]>([
    [
      'ended-member-stayed',
      'in a view that was not refreshed',
      { views: [view('x', 2, ['a', 'b'], 14, 56)] },
    ],
    [
      'live-member-removed',
      'right after a heartbeat',
      { changes: good.changes.with(2, change('b', 'removed', 41, 3)) },
    ],
    [
      'live-member-removed',
      'at the moment of its heartbeat',
      { changes: good.changes.with(2, change('b', 'removed', 22, 3)) },
    ],
    ['unknown-member', 'in a view', { views: [view('x', 2, ['a', 'b', 'q'], 14, 40)] }],
    [
      'view-older-than-revision',
      'without a member that joined',
      { views: [view('x', 2, ['a'], 14, 40)] },
    ],
    [
      'view-older-than-revision',
      'with a member that was removed',
      { views: [view('x', 3, ['a', 'b'], 46, 50)] },
    ],
    [
      'view-older-than-revision',
      'with a member that joined and was removed before it',
      {
        changes: good.changes.with(1, change('b', 'joined', 12, 3)),
        views: [view('x', 3, ['a', 'b'], 46, 50)],
      },
    ],
    [
      'view-older-than-revision',
      'from before a member joined',
      { views: [view('x', 1, ['a', 'b'], 11, 40)] },
    ],
    [
      'view-went-back',
      'to an older revision',
      { views: [view('x', 2, ['a', 'b'], 14, 20), view('x', 1, ['a', 'b'], 20, 40)] },
    ],
    ['observer-without-view', 'at the end', { observers: ['x', 'y', 'z'] }],
    [
      'views-differ',
      'after the last change',
      {
        views: [...good.views.slice(0, 4), view('y', 2, ['a'], 46, 60), view('y', 3, [], 60, 100)],
      },
    ],
  ])('fails with %s: %s', (anomaly, _, difference) => {
    const run = { ...good, ...difference };
    const found = [checkCompleteness, checkAccuracy, checkFreshness, checkConvergence]
      .map((check) => check(run))
      .flatMap((verdict) => (verdict.ok ? [] : verdict.anomaly));
    expect(found).toContain(anomaly);
  });
});
