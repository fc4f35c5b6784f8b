import { describe, expect, test } from 'vitest';
import { anomalyOf } from '../verdict.ts';
import { checkClaims } from './check.ts';
import {
  type Call,
  type ClaimHistory,
  type ClaimResult,
  NO_ROW,
  type Request,
  type Step,
  type StoredClaim,
} from './history.ts';

/** Version N of a row is written at second N. */
const SECOND_MS = 1_000;
const LEASE_MS = 60_000;
const A: StoredClaim = { owner: 'a', token: 1, stamp: 1, until: 62_000, leaseMs: LEASE_MS };
const B: StoredClaim = { owner: 'b', token: 2, stamp: 2, until: 63_000, leaseMs: LEASE_MS };
const NEXT_A = { ...A, token: 3, stamp: 3, until: 64_000 };
const LONGER_A = { ...A, stamp: 2, until: 63_000 };
const EXPIRED_A = { ...A, until: -10_000 };
const FOUND = { kind: 'found' } as const;
const NONE = { kind: 'none' } as const;
const CALM = { isCalm: true };

const take = (owner: string, limit = 1): Request => ({
  kind: 'take',
  owner,
  leaseMs: LEASE_MS,
  limit,
});
const extend = (token?: number): Request => ({
  kind: 'extend',
  owner: 'a',
  token,
  leaseMs: LEASE_MS,
});
const release = (token?: number): Request => ({ kind: 'release', owner: 'a', token });
const guard = (token?: number): Request => ({ kind: 'guard', owner: 'a', token });
const claimed = (claim: StoredClaim, isNew = true): ClaimResult => ({
  kind: 'claimed',
  claim,
  isNew,
});
const holders = (...holders: StoredClaim[]): ClaimResult => ({ kind: 'holders', holders });

/** A call that begins after the version `first`, and ends after the version `last`. */
function call(
  request: Call['request'],
  first: number,
  last: number,
  answer?: ClaimResult,
  more = {},
): Call {
  const times = { calledMs: first * SECOND_MS + 1, endedMs: last * SECOND_MS + 2 };
  return { request, answer, first, last, ...times, ...more };
}

/** The take of the first version has thrown, so it has promised nothing. */
function history(rows: readonly StoredClaim[][], calls: readonly Call[], more = {}): ClaimHistory {
  const versions = [[], ...rows].map((claims, at) => {
    return { atMs: at * SECOND_MS, revision: at, count: claims.length, claims };
  });
  const all = [call(take('a'), 0, 1, undefined, { endedMs: -10_000 }), ...calls];
  return { versions, calls: all, commits: [], lateMs: 5_000, hasCopies: false, ...more };
}

/** A commit finds the claim `before`, and writes the row `after` if there is one. */
function commit(before: StoredClaim, steps: [Request, ClaimResult][], after?: StoredClaim[]) {
  const taken = steps.map(([request, answer]): Step => ({ request, answer, calledMs: 1_001 }));
  const commits = [{ atMs: 2_000, before: 1, after: after ? 2 : 1, steps: taken }];
  return history(after ? [[before], after] : [[before]], [], { commits });
}

function withVersion(base: ClaimHistory, at: number, change: object): ClaimHistory {
  return {
    ...base,
    versions: base.versions.map((it, index) => (index === at ? { ...it, ...change } : it)),
  };
}

const RELEASED = history([[A], []], [call(release(), 1, 2, FOUND)]);
const REFUSED_TAKE = [call(take('b'), 1, 1, holders(A)), call(release(), 1, 2, FOUND)];

describe('the checker of claims', () => {
  test.each<[string, ClaimHistory]>([
    ['a take and its release', RELEASED],
    [
      'two owners under the limit of the second',
      history([[A], [A, B]], [call(take('b', 2), 1, 2, claimed(B))]),
    ],
    [
      'a repeated take',
      history([[A], [LONGER_A]], [call(take('a'), 1, 2, claimed(LONGER_A, false))]),
    ],
    ['the eviction of an expired claim', history([[EXPIRED_A], []], [call(extend(), 1, 2, NONE)])],
    ['the late request of a take that threw', history([[A], [A, B]], [call(take('b', 2), 1, 1)])],
    ['the copy of a refused take', history([[A], [], [B]], REFUSED_TAKE, { hasCopies: true })],
    ['the late release of what it has seen', history([[A], []], [call(release(), 1, 1)])],
    [
      'a release by token that is in doubt',
      history([[EXPIRED_A], []], [call(release(1), 2, 2, FOUND)]),
    ],
    [
      'a revival by a wrong clock',
      history(
        [[EXPIRED_A], [LONGER_A]],
        [call(extend(), 1, 2, undefined, { ...CALM, isClockWrong: true })],
      ),
    ],
    ['a guarded commit', commit(A, [[guard(1), FOUND]])],
    [
      'a commit that passes a place on',
      commit(
        A,
        [
          [release(), FOUND],
          [take('b'), claimed(B)],
        ],
        [B],
      ),
    ],
    ['a commit that takes over', commit(EXPIRED_A, [[take('b'), claimed(B)]], [B])],
  ])('accepts %s', (_, given) => {
    expect(checkClaims(given)).toMatchObject({ ok: true });
  });

  test.each<[string, string, ClaimHistory]>([
    [
      'revision-not-larger',
      'a write that applies twice',
      withVersion(RELEASED, 2, { revision: 1 }),
    ],
    ['wrong-count', 'a place that is lost', withVersion(RELEASED, 2, { count: 1 })],
    [
      'token-not-larger',
      'a token again after a deletion',
      withVersion(history([[A], [], [A]], []), 2, NO_ROW),
    ],
    ['stray-take', 'a refused take that applies', history([[A], [], [B]], REFUSED_TAKE)],
    [
      'stray-take',
      'a take later than any request',
      history([[A], [A, B]], [call(take('b', 2), 1, 1)], { lateMs: 10 }),
    ],
    ['over-limit', 'a stray above its limit', history([[A], [A, B]], [call(take('b'), 1, 1)])],
    [
      'over-limit',
      "a take under another call's limit",
      history([[A], [A, B]], [call(take('b', 2), 1, 1), call(take('b'), 1, 2, claimed(B))]),
    ],
    [
      'stray-extension',
      'an extension with another token',
      history([[A], [LONGER_A]], [call(extend(7), 1, 2)]),
    ],
    [
      'revived',
      'an extension long after the end',
      history([[EXPIRED_A], [LONGER_A]], [call(extend(), 1, 2, undefined, CALM)]),
    ],
    ['ended-early', 'an eviction before the end', history([[A], []], [])],
    [
      'ended-early',
      'a late release after an extension',
      history([[A], [LONGER_A], []], [call(release(), 1, 1), call(extend(), 1, 2)]),
    ],
    [
      'released-twice',
      'one release that ends two claims',
      history([[A], [], [NEXT_A], []], [call(release(), 1, 4, FOUND), call(take('a'), 2, 3)]),
    ],
    ['unguarded', 'a commit with an old token', commit(A, [[guard(7), FOUND]])],
    [
      'unguarded',
      'a guard after its release',
      commit(
        A,
        [
          [release(), FOUND],
          [guard(), FOUND],
        ],
        [],
      ),
    ],
    ['over-limit', 'a step without room', commit(A, [[take('b'), claimed(B)]], [A, B])],
    ['wrong-step', 'a step that overlooks a claim', commit(A, [[release(), NONE]])],
    ['wrong-step', 'a step that is refused with room', commit(A, [[take('b', 2), holders(A)]])],
    ['wrong-commit', 'a commit that drops a claim', commit(A, [[take('b', 2), claimed(B)]], [B])],
    ['wrong-commit', 'a release that is not stored', commit(A, [[release(), FOUND]])],
    [
      'unknown-claim',
      'a claim that no row had',
      history([[A]], [call(take('b', 2), 1, 1, claimed(B))]),
    ],
    [
      'wrong-is-new',
      'an old claim as new',
      history([[A], [LONGER_A]], [call(take('a'), 1, 2, claimed(LONGER_A))]),
    ],
    [
      'wrong-is-new',
      'a new claim as old',
      history([[A], [A, B]], [call(take('b', 2), 1, 2, claimed(B, false))]),
    ],
    [
      'wrong-is-new',
      'one claim as new twice',
      history([[A]], [call(take('a'), 0, 1, claimed(A)), call(take('a'), 0, 1, claimed(A))]),
    ],
    [
      'wrong-holders',
      'a refusal with room',
      history([[A]], [call(take('b', 2), 1, 1, holders(A))]),
    ],
    [
      'wrong-holders',
      'a list without a live claim',
      history([[A]], [call({ kind: 'explain' }, 1, 1, holders())]),
    ],
    [
      'late-expiry',
      'an expired claim in the way',
      history([[EXPIRED_A]], [call(take('b'), 1, 1, holders(EXPIRED_A), CALM)]),
    ],
    [
      'late-expiry',
      'an expired claim as released',
      history([[EXPIRED_A], []], [call(release(), 1, 2, FOUND, CALM)]),
    ],
    [
      'blocked',
      'a refusal that leaves an overlong end',
      history([[{ ...A, until: 1e9 }]], [call(take('b'), 1, 1, holders(A), CALM)]),
    ],
    [
      'claim-denied',
      'an answer before the eviction',
      history([[EXPIRED_A]], [call(guard(), 1, 1, NONE)]),
    ],
    ['not-released', 'a release without effect', history([[A]], [call(release(), 1, 1, FOUND)])],
    [
      'short-lease',
      'an end before the lease',
      history([[EXPIRED_A]], [call(take('a'), 0, 1, claimed(A))]),
    ],
    [
      'short-lease',
      'a lease that is cut later',
      history([[A], [{ ...A, until: 30_000 }]], [call(take('a'), 0, 1, claimed(A))]),
    ],
  ])('reports %s for %s', (anomaly, _, given) => {
    expect(anomalyOf(checkClaims(given))).toBe(anomaly);
  });
});
