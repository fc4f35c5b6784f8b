import { describe, expect, test } from 'vitest';
import {
  type Contender,
  decide,
  HOLDERS_MAX,
  type Knowledge,
  type KnownSession,
} from '../../../../lib/core/hold/decide.ts';
import { NO_HAND_OVER } from '../../../../lib/core/hold/row/presence.ts';
import type { Holder, Row, Waiter } from '../../../../lib/core/hold/row/rows.ts';
import { guarantee } from '../../../mutation/control.ts';

const NOW = 1_000_000;
const LEASE_MS = 6_000;

/** A process that wants one of two units by default. */
function contender(more: Partial<Contender> = {}): Contender {
  return { id: 'me', units: 1, limit: 2, leaseMs: LEASE_MS, isNeverRenewed: false, ...more };
}

/** Knowledge at `NOW`, with an error of half a second. */
function known(sessions: Readonly<Record<string, KnownSession>> = {}): Knowledge {
  return {
    time: { earliest: NOW - 500, latest: NOW + 500 },
    nowMs: 50_000,
    sessions: new Map(Object.entries(sessions)),
  };
}

function row(more: Partial<Row> = {}): Row {
  const base = { revision: 7, free: 0, declared: 2, changedAt: NOW - 60_000 };
  return { ...base, holders: [], queue: [], item: {}, ...more };
}

function holder(until: number, more: Partial<Holder> = {}): Holder {
  return { id: 'holder', units: 1, until, token: 1, ...more };
}

function waiter(id: string, units = 1): Waiter {
  return { id, units, order: 1, presence: { ...NO_HAND_OVER, seenAt: NOW } };
}

const ALIVE = holder(NOW + 5_000);
const DEAD = holder(NOW - 900);

describe('the next step', () => {
  const joined = row({ free: 1, queue: [waiter('a')], changedAt: NOW });
  test.each([
    ['takes if there is no row', undefined, 'take'],
    ['takes if enough is free', row({ free: 1 }), 'take'],
    ['joins behind a holder', row({ holders: [ALIVE] }), 'join'],
    ['joins behind a waiter that could take now', joined, 'join'],
    ['takes from its place', row({ free: 1, queue: [waiter('me')] }), 'take-from-queue'],
    ['waits in its place', row({ holders: [ALIVE], queue: [waiter('me')] }), 'wait'],
    ['clears a dead holder', row({ holders: [DEAD] }), 'clear'],
    [
      'leaves clearing to the first waiter',
      row({ holders: [DEAD], queue: [waiter('a'), waiter('me')] }),
      'wait',
    ],
    ['finds its own hold', row({ holders: [holder(NOW + 6_400, { id: 'me' })] }), 'hold'],
    [
      'releases a hold that is about to expire',
      row({ holders: [holder(NOW + 900, { id: 'me' })] }),
      'release',
    ],
    [
      'checks if a session is alive',
      row({ holders: [holder(NOW - 900, { session: 's' })] }),
      'check-session',
    ],
  ])('%s', (_, seen, kind) => {
    expect(decide(seen, contender(), known(), undefined).kind).toBe(kind);
  });

  test('releases a hold beyond the maximum number of holders', () => {
    const others = Array.from({ length: HOLDERS_MAX }, (_, index) => {
      return holder(NOW + 5_000, { id: `${index}` });
    });
    const own = holder(NOW + 5_000, { id: 'me' });
    const full = row({ free: 9, holders: others });
    expect(decide(full, contender(), known(), undefined).kind).toBe('join');
    const tooFull = row({ free: 8, holders: [...others, own] });
    expect(decide(tooFull, contender(), known(), undefined).kind).toBe('release');
  });

  test('draws a ticket for a full queue, and joins when it is called or the queue stalls', () => {
    const presence = { seenAt: NOW, leaseMs: 0, isNeverRenewed: false };
    const queueOf = (length: number) =>
      Array.from({ length }, (_, at) => ({ ...waiter(`${at}`), presence }));
    const stepOf = (length: number, ticket?: Contender['ticket']) =>
      decide(
        row({ holders: [ALIVE], queue: queueOf(length), calledAt: 1 }),
        contender({ ticket }),
        known(),
        undefined,
      );
    const ticket = (number: number, ms: number) => ({
      number,
      revision: 1,
      stalledMs: ms,
      uncalledMs: ms,
    });
    expect(stepOf(20, ticket(3, 2_500)).kind).toBe('wait');
    expect(stepOf(20, ticket(3, 3_500))).toEqual({ kind: 'join', most: 48, called: 3 });
    expect(stepOf(10).kind).toBe('draw');
    expect(stepOf(10, ticket(1, 0)).kind).toBe('wait');
    expect(stepOf(9, ticket(2, 0)).kind).toBe('wait');
    expect(stepOf(9, ticket(1, 0))).toEqual({ kind: 'join', most: 12, called: 1 });
    expect(stepOf(2, ticket(99, 0))).toEqual({ kind: 'join', most: 3, called: 10 });
    expect(stepOf(47, ticket(1, 1_001)).kind).toBe('join');
    expect(stepOf(48, ticket(1, 1_001)).kind).toBe('wait');
  });

  test('polls again at the earliest time when the holder can be dead', () => {
    const step = decide(
      row({ holders: [ALIVE], queue: [waiter('me')] }),
      contender(),
      known(),
      undefined,
    );
    expect(step).toEqual({ kind: 'wait', atMostMs: 5_501 });
  });

  test('extends a short hold that was handed over', () => {
    const own = holder(NOW + 3_400, { id: 'me' });
    const seen = row({ holders: [own] });
    expect(decide(seen, contender({ leaseMs: 3_000 }), known(), undefined).kind).toBe('hold');
    const step = decide(seen, contender(), known(), undefined);
    expect(step).toMatchObject({ kind: 'complete', hold: { until: NOW + 500 + LEASE_MS } });
  });
});

guarantee(
  'a hold lasts until its own end, even if its session ended earlier',
  { without: 'session-alone-counts' },
  ({ decide }) => {
    const bound = row({ holders: [holder(NOW + 1_000, { session: 's' })] });
    const over = known({ s: { kind: 'ended', diedAt: NOW - 3_000 } });
    return decide(bound, contender(), over, undefined).kind !== 'clear';
  },
);

guarantee(
  'a holder only counts as dead if its lease is over by the earliest possible time',
  { without: 'death-by-the-latest-time' },
  ({ decide }) => {
    const seen = row({ holders: [holder(NOW)] });
    return decide(seen, contender(), known(), undefined).kind !== 'clear';
  },
);

guarantee(
  'a waiter that does not use its turn for seconds is skipped',
  { without: 'absent-never-passed' },
  ({ decide }) => {
    const seen = row({ free: 1, queue: [waiter('gone')] });
    return decide(seen, contender(), known(), undefined).kind === 'clear';
  },
);

guarantee(
  'a waiter whose turn has not come is not skipped',
  { without: 'unable-passed' },
  ({ decide }) => {
    const seen = row({ free: 1, holders: [ALIVE], queue: [waiter('writer', 2)] });
    return decide(seen, contender(), known(), undefined).kind !== 'clear';
  },
);

guarantee(
  'the first waiter is skipped if it stays idle, however busy the row is',
  { without: 'front-unwatched' },
  ({ decide, watchFront }) => {
    const seen = row({ free: 1, holders: [ALIVE], queue: [waiter('gone')], changedAt: NOW });
    const earlier = { ...known(), nowMs: known().nowMs - 3_000 };
    const front = watchFront(seen, known(), watchFront(seen, earlier, undefined));
    return decide(seen, contender(), known(), front).kind === 'clear';
  },
);

guarantee(
  'a hold whose end is too far ahead because of a wrong clock is released',
  { without: 'end-too-far-ahead' },
  ({ decide }) => {
    const seen = row({ holders: [holder(NOW + 240_000, { id: 'me' })] });
    return decide(seen, contender(), known(), undefined).kind === 'release';
  },
);

guarantee(
  'tokens keep growing, even if the row was deleted meanwhile',
  { without: 'token-counted' },
  ({ proposeToken }) => {
    const first = proposeToken(NOW, undefined);
    return proposeToken(NOW + 1, undefined) > first + 7;
  },
);
