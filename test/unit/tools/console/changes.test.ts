import { expect, it } from 'vitest';
import { markOf } from '../../../../lib/core/hold/row/tombstone.ts';
import type { Overview } from '../../../../tools/admin/scan/overview.ts';
import { changesBetween } from '../../../../tools/console/changes.ts';

const nothing = {
  revoked: [],
  held: [],
  sessions: [],
  groups: [],
  documents: [],
  schedules: [],
  endings: [],
};

const LATER = 15_000;

/** Compares two overviews. Lists that are not given are empty. */
function changes(before: object, after: object) {
  const whole = (lists: object) => ({ at: 100, ...nothing, ...lists }) as unknown as Overview;
  return changesBetween(whole(before), whole(after));
}

function held(holders: readonly string[], waiting: readonly string[] = [], kind = 'lock') {
  const ids = holders.map((id) => ({ id, label: id.replace(/\/.*/, ''), endsAt: LATER }));
  return { held: [{ kind, name: 'deploy', holders: ids, waiting }] };
}

const lock = { kind: 'lock', name: 'deploy' };

it.each([
  ['a handover', held(['a/1'], ['b']), held(['b/1']), ['passed', 'a', 'b']],
  ['a new hold', {}, held(['a/1']), ['taken', undefined, 'a']],
  ['a released hold', held(['a/1']), {}, ['released', 'a', undefined]],
  ['a waiting process', held(['a/1']), held(['a/1'], ['b']), ['awaited', undefined, 'b']],
])('reports %s', (_, before, after, [event, from, to]) => {
  const { part: __, ...change } = changes(before, after)[0] ?? {};
  expect(changes(before, after)).toHaveLength(1);
  expect(change).toEqual({ ...lock, event, ...(from && { from }), ...(to && { to }) });
});

it('reports no handover from a process to itself, or from several to one', () => {
  const events = (before: object, after: object) =>
    changes(before, after).map(({ event }) => event);
  expect(events(held(['a/1']), held(['a/2']))).toEqual(['released', 'taken']);
  expect(events(held(['a/1', 'b/1']), held(['c/1']))).toEqual(['released', 'released', 'taken']);
  expect(events(held(['a/1']), held(['a/1']))).toEqual([]);
});

it('does not say who has released a claim, or that anybody has', () => {
  expect(changes(held(['job-1'], [], 'claims'), {})).toMatchObject([
    { kind: 'claims', event: 'gone', from: 'job-1' },
  ]);
});

it('reports versions and rollouts', () => {
  const document = (version: number, state?: string) => ({
    documents: [{ name: 'limits', version, rolloutState: state && { state } }],
  });
  const limits = { kind: 'config', name: 'limits' };
  expect(changes({}, document(1))).toEqual([{ ...limits, event: 'published', to: '1' }]);
  expect(changes(document(1), document(2, 'running'))).toEqual([
    { ...limits, event: 'published', from: '1', to: '2' },
  ]);
  expect(changes(document(2, 'running'), document(2, 'aborted'))).toEqual([
    { ...limits, event: 'rollout', from: 'running', to: 'aborted' },
  ]);
  expect(changes(document(2, 'running'), document(2, 'finished'))).toMatchObject([
    { to: 'finished' },
  ]);
  expect(changes(document(2), document(2))).toEqual([]);
});

it('reports the start and the end of a run, but not its hold', () => {
  const runs = (...outcomes: readonly string[]) => ({
    ...held(['a/1'], [], 'schedule'),
    schedules: [
      { name: 'nightly', runs: outcomes.map((outcome, token) => ({ token, outcome, by: 'a' })) },
    ],
  });
  const run = { kind: 'schedule', name: 'nightly', event: 'run', from: 'a' };
  expect(changes({}, runs('running'))).toEqual([{ ...run, to: 'running' }]);
  expect(changes(runs('running'), runs('failed'))).toEqual([{ ...run, to: 'failed' }]);
});

it('reports members and living sessions', () => {
  const group = (...states: readonly string[]) => ({
    groups: [
      {
        name: 'resizers',
        members: states.map((state, id) => ({ id: `${id}`, state, endsAt: LATER })),
      },
    ],
  });
  const events = (before: object, after: object) =>
    changes(before, after).map(({ event, from, to }) => [event, from ?? to]);
  expect(events({}, group('active'))).toEqual([['joined', '0']]);
  expect(events(group('active'), group('draining'))).toEqual([['draining', '0']]);
  expect(events(group('active', 'active'), group('active'))).toEqual([['left', '1']]);

  const session = (endsAt: number) => ({ sessions: [{ id: 'a/1', label: 'a', endsAt }] });
  expect(events({}, session(200))).toEqual([['appeared', 'a']]);
  // The row of an ended session stays for days.
  expect(events(session(200), session(50))).toEqual([['ended', 'a']]);
});

it('tells a member that falls sick or recovers from one that shuts down', () => {
  const group = (state: string, unhealthy?: true) => ({
    groups: [{ name: 'resizers', members: [{ id: 'a', state, unhealthy }] }],
  });
  const sick = group('draining', true);
  expect(changes(group('active'), sick)).toMatchObject([{ event: 'unhealthy', to: 'a' }]);
  expect(changes(sick, sick)).toEqual([]);
  expect(changes(sick, group('active'))).toMatchObject([{ event: 'active' }]);
  expect(changes(sick, group('draining'))).toMatchObject([{ event: 'draining' }]);
});

const holder = { id: 'a/1', label: 'a', token: 7, endsAt: LATER };
const heldBy = (...holders: readonly object[]) => ({ held: [{ ...lock, holders, waiting: [] }] });
const ending = (cause: string, token = 7) => ({ endings: [{ ...lock, label: 'a', token, cause }] });

it.each([
  ['an operator has ended it', holder, ending('ended-by-force'), 'revoked'],
  ['only its row shows an end', holder, { revoked: [markOf(holder)] }, 'revoked'],
  ['a later end may have replaced its mark', holder, { revoked: ['other@9'] }, 'gone'],
  ['it was told to end', { ...holder, isEnding: true }, {}, 'revoked'],
  ['it was taken over', holder, { at: 60_000, ...ending('taken-over') }, 'expired'],
  ['it was dead already', { ...holder, endsAt: 50 }, {}, 'expired'],
  ['its lease may have run out between the scans', holder, { at: 60_000 }, 'gone'],
  ['only an earlier hold was taken over', holder, ending('taken-over', 3), 'released'],
])('says why a holder is gone if %s', (_, old, after, event) => {
  expect(changes(heldBy(old), after)).toMatchObject([{ event, from: 'a' }]);
});

it('reports a release in a row whose ends are older than the last scan', () => {
  const old = { revoked: ['other@3'] };
  expect(changes({ ...heldBy(holder), ...old }, old)).toMatchObject([{ event: 'released' }]);
});

it('reports the members of a set of partitions as joining and leaving', () => {
  const [before, after] = ['a/1', 'b/1'].map((id) => held([id], [], 'partitions'));
  expect(changes(before ?? {}, after ?? {})).toMatchObject([
    { event: 'left', from: 'a' },
    { event: 'joined', to: 'b' },
  ]);
});

it('reports a new incarnation with its server, and no death that was over before', () => {
  const member = { id: 'x7', state: 'active', address: '10.0.0.7', label: 'web/1', endsAt: LATER };
  const group = (members: readonly object[], dead: readonly object[] = []) => ({
    groups: [{ name: 'resizers', members, dead }],
  });
  const [first, second] = ['1', '2'].map((incarnation) => ({ ...member, incarnation }));
  expect(changes(group([{ ...first }]), group([{ ...second }]))).toMatchObject([
    { event: 'rejoined', to: 'x7', server: '10.0.0.7, web/1' },
  ]);
  expect(changes({}, group([], [{ ...first, endsAt: 50 }]))).toEqual([]);
});

it('reports a dead holder once, and its successor apart from it', () => {
  const dead = { ...heldBy(holder), at: 20_000 };
  expect(changes(heldBy(holder), dead)).toMatchObject([{ event: 'lapsed', from: 'a' }]);
  expect(changes(dead, dead)).toEqual([]);
  const next = { ...heldBy({ id: 'b/1', label: 'b', endsAt: 40_000 }), at: 22_000 };
  expect(changes(dead, next)).toMatchObject([{ event: 'expired' }, { event: 'taken', to: 'b' }]);
});

it('never says that a dead member has left', () => {
  const member = { id: 'a', incarnation: '1', state: 'active', endsAt: LATER };
  const living = { groups: [{ name: 'resizers', members: [member], dead: [] }] };
  const dead = { at: 20_000, groups: [{ name: 'resizers', members: [], dead: [member] }] };
  expect(changes(living, dead)).toMatchObject([{ event: 'lapsed', from: 'a' }]);
  expect(changes(dead, { at: 22_000 })).toEqual([]);
  expect(changes(living, { at: 22_000 })).toMatchObject([{ event: 'absent', from: 'a' }]);
});

it('reports a dead run and a dead waiter once', () => {
  const run = (fields: object) => ({
    schedules: [{ name: 'nightly', runs: [{ token: 1, ...fields }] }],
  });
  const dead = run({ outcome: 'running', isDead: true });
  expect(changes(run({ outcome: 'running' }), dead)).toMatchObject([{ event: 'run', to: 'died' }]);
  expect(changes(dead, run({ outcome: 'died' }))).toEqual([]);
  const silent = { held: [{ ...lock, holders: [holder], waiting: [], deadWaiters: ['b'] }] };
  expect(changes(heldBy(holder), silent)).toMatchObject([{ event: 'silent', from: 'b' }]);
  expect(changes(silent, silent)).toEqual([]);
});

it('reports neither an aborted rollout nor a deletion as a publication', () => {
  const next = (fields: object) => ({ documents: [{ name: 'limits', version: 2, ...fields }] });
  const aborted = next({ rolloutState: { state: 'aborted' } });
  expect(changes({}, aborted)).toMatchObject([{ event: 'aborted', to: '2' }]);
  expect(changes({}, next({ isDeleted: true }))).toMatchObject([{ event: 'deleted' }]);
});
