import { expect } from 'vitest';
import { NO_HAND_OVER } from '../../../../../lib/core/hold/row/presence.ts';
import type { Entry, UnitRequest } from '../../../../../lib/core/hold/row/rows.ts';
import { type Control, guarantee } from '../../../../mutation/control.ts';
import type { Library } from '../../../../mutation/load.ts';
import { Stage } from '../../../../support/stage/stage.ts';
import { ROW, RowTable, SESSION_ROW } from './row-table.ts';

/**
 * One test for each clause of the protocol's statements, with an order of arrival that would break
 * something without it. Requests may arrive late and more than once.
 */

const LIMIT = 3;

/** Builds statements for a semaphore with 3 permits. */
function statementsOf({ holdStatements: rows }: Library) {
  const request = (id: string, units: number): UnitRequest => ({ id, units, limit: LIMIT });
  const entry = (units: number, token: number): Entry => ({ units, until: 9_000, token });
  return {
    take: (id: string, units: number, token: number) =>
      rows.take(ROW, request(id, units), entry(units, token), 1_000),
    takeFromQueue: (id: string, units: number, token: number, need = units) =>
      rows.takeFromQueue(
        ROW,
        request(id, units),
        entry(units, token),
        { need, order: 1e15 },
        2_000,
      ),
    takeAhead: (id: string, units: number, token: number, need = units) =>
      rows.takeAhead(ROW, request(id, units), entry(units, token), need, 2_000),
    passOn: (from: string, id: string, units: number, token: number) =>
      rows.passOn(ROW, from, { ...entry(units, token), id }, 3_000),
    release: (id: string) => rows.release(ROW, id, 3_000),
    handOver: (from: string, to: string, token: number) =>
      rows.handOver(
        ROW,
        from,
        { id: to, units: LIMIT, order: 0, presence: { ...NO_HAND_OVER, seenAt: 0 } },
        entry(LIMIT, token),
        3_000,
      ),
    bind: (id: string) => rows.bind(ROW, { id, token: 100 }, 'session', 4_000),
    join: (id: string, units: number, now = 5_000) => rows.join(ROW, request(id, units), 32, now),
    leave: (id: string, units: number, isFirst = false) =>
      rows.leave(ROW, request(id, units), isFirst, 6_000),
  };
}

/** Declares a test that sends statements to a new table. */
function clause(
  title: string,
  without: Control['without'],
  isUpheld: (table: RowTable, send: ReturnType<typeof statementsOf>, library: Library) => boolean,
): void {
  guarantee(title, { without }, (library) =>
    isUpheld(new RowTable(), statementsOf(library), library),
  );
}

clause(
  'a late copy of a take does nothing after others have held the permits',
  'take-again',
  (table, client) => {
    const late = client.take('a', 1, 100);
    table.send(late, client.release('a'), client.take('b', 1, 200), client.release('b'));
    return table.send(late) === 'refused';
  },
);

clause('a take is refused if too little is free', 'take-more-than-free', (table, client) => {
  table.send(client.take('a', 2, 100), client.take('b', 2, 200));
  return table.row().free === 1;
});

clause('a newcomer does not overtake the wait queue', 'take-before-the-queue', (table, client) => {
  table.send(client.take('a', 1, 100), client.join('b', 3));
  return table.send(client.take('c', 1, 200)) === 'refused';
});

clause('a second take with the same id has no effect', 'take-twice', (table, client) => {
  table.send(client.take('a', 1, 100), client.take('a', 1, 200));
  return table.row().free === 2;
});

clause(
  'a waiter that has left gets nothing by a late request',
  'turn-without-a-place',
  (table, client) => {
    table.send(client.take('a', 1, 100), client.join('b', 3), client.leave('b', 3));
    table.send(client.release('a'));
    return table.send(client.takeFromQueue('b', 3, 200)) === 'refused';
  },
);

clause(
  'a waiter gets a larger token than all holders before',
  'turn-with-an-old-token',
  (table, client) => {
    table.send(client.take('a', 3, 100), client.join('b', 3), client.release('a'));
    return table.send(client.takeFromQueue('b', 3, 90)) === 'refused';
  },
);

clause(
  'a waiter that has left gets no permits by a late request',
  'share-without-a-place',
  (table, client) => {
    table.send(client.take('a', 3, 100), client.join('b', 1), client.leave('b', 1));
    table.send(client.release('a'));
    return table.send(client.takeFromQueue('b', 1, 200)) === 'refused';
  },
);

clause(
  'a waiter leaves the permits that earlier waiters need',
  'share-more-than-free',
  (table, client) => {
    table.send(client.take('a', 2, 100), client.join('b', 1), client.join('c', 1));
    return table.send(client.takeFromQueue('c', 1, 200, 2)) === 'refused';
  },
);

clause('a late copy of a take in a turn does nothing', 'take-ahead-again', (table, client) => {
  const late = client.takeAhead('c', 1, 200);
  table.send(client.take('a', 1, 100), client.join('b', 3));
  expect(table.send(late, client.release('c'))).toBe('applied applied');
  return table.send(late) === 'refused';
});

clause(
  'a turn leaves the permits that an earlier waiter can use',
  'take-ahead-more-than-free',
  (table, client) => {
    table.send(client.take('a', 2, 100), client.join('b', 1));
    return table.send(client.takeAhead('c', 1, 200, 2)) === 'refused';
  },
);

clause('a turn takes once for each id', 'take-ahead-twice', (table, client) => {
  table.send(
    client.take('a', 1, 100),
    client.takeAhead('b', 1, 200),
    client.takeAhead('b', 1, 300),
  );
  return table.row().free === 1;
});

clause(
  'a late take in a turn does nothing once its caller has joined the queue',
  'take-ahead-from-a-place',
  (table, client) => {
    table.send(client.take('a', 1, 100), client.join('b', 1));
    return table.send(client.takeAhead('b', 1, 200)) === 'refused';
  },
);

clause('only a current holder can pass its units on', 'pass-on-what-is-gone', (table, client) => {
  table.send(client.take('a', 3, 100), client.release('a'), client.take('b', 3, 200));
  return table.send(client.passOn('a', 'c', 3, 300)) === 'refused';
});

clause(
  'units are passed on with a larger token than all before',
  'pass-on-with-an-old-token',
  (table, client) => {
    table.send(client.take('a', 1, 100), client.take('b', 1, 300));
    return table.send(client.passOn('a', 'c', 1, 200)) === 'refused';
  },
);

clause('only a current holder can hand over', 'hand-over-what-is-gone', (table, client) => {
  table.send(client.take('a', 3, 100), client.release('a'), client.take('b', 3, 200));
  table.send(client.join('c', 3));
  return table.send(client.handOver('a', 'c', 300)) === 'refused';
});

clause(
  'nothing is handed over to a waiter that has left',
  'hand-over-to-one-who-left',
  (table, client) => {
    table.send(client.take('a', 3, 100), client.join('b', 3), client.leave('b', 3));
    return table.send(client.handOver('a', 'b', 300)) === 'refused';
  },
);

clause(
  'a hold is not cleared based on a read from before it was bound',
  'bind-unnoticed',
  (table, client, { holdStatements: { amend } }) => {
    table.send(client.take('a', 3, 100));
    const seen = table.row();
    table.send(client.bind('a'));
    return table.send(amend(ROW, seen, { event: 'taken', gone: ['a'] }, 9_999)) === 'refused';
  },
);

clause('a second copy of a join has no effect', 'join-twice', (table, client) => {
  table.send(client.take('a', 3, 100), client.join('b', 3), client.join('b', 3));
  return table.item()?.waiting === undefined ? false : waitingIn(table) === 1;
});

clause(
  'a holder does not join the wait queue by a late request',
  'join-as-the-holder',
  (table, client) => {
    return table.send(client.take('a', 3, 100), client.join('a', 3)) === 'applied refused';
  },
);

clause(
  'a join does not extend the turn of the first waiter',
  'join-renews-the-turn',
  (table, client) => {
    table.send(client.take('a', 3, 100), client.join('b', 3));
    return table.row().changedAt === 1_000;
  },
);

clause('a second copy of a leave has no effect', 'leave-twice', (table, client) => {
  table.send(client.take('a', 3, 100), client.join('b', 3), client.join('c', 3));
  table.send(client.leave('c', 3), client.leave('c', 3));
  return waitingIn(table) === 1;
});

clause(
  'the next waiter gets a full turn after the first one left',
  'leave-without-a-turn',
  (table, client) => {
    table.send(client.take('a', 3, 100), client.join('b', 3), client.join('c', 3));
    table.send(client.leave('b', 3, true));
    return table.row().changedAt === 6_000;
  },
);

clause(
  'a row is not amended if it has changed since it was read',
  'amend-what-has-changed',
  (table, client, { holdStatements: { amend } }) => {
    table.send(client.take('a', 1, 100));
    const seen = table.row();
    table.send(client.take('b', 1, 200));
    table.send(amend(ROW, seen, { event: 'resized', growth: 1 }, 3_000));
    return table.row().holders.length === 2;
  },
);

function waitingIn(table: RowTable): number {
  const waiting = table.item()?.waiting;
  return waiting !== undefined && 'N' in waiting ? Number(waiting.N) : Number.NaN;
}

/** Builds the n-th heartbeat. */
function beatOf({ sessionRows }: Library, n: number, until: number, isKnown: boolean) {
  return sessionRows.beat(SESSION_ROW, { n, until, label: 'a', isKnown });
}

function endIn(table: RowTable): number {
  const end = table.item(SESSION_ROW)?.expiresAt;
  return end !== undefined && 'N' in end ? Number(end.N) : Number.NaN;
}

clause(
  'a late first heartbeat does not shorten a session',
  'begin-unnumbered',
  (table, _, library) => {
    const late = beatOf(library, 1, 1_000, false);
    table.send(late, beatOf(library, 2, 3_000, true), late);
    return endIn(table) === 3_000;
  },
);

clause('a late heartbeat does not shorten a session', 'beat-unnumbered', (table, _, library) => {
  const late = beatOf(library, 2, 2_000, true);
  table.send(beatOf(library, 1, 1_000, false), late, beatOf(library, 3, 3_000, true), late);
  return endIn(table) === 3_000;
});

clause('a heartbeat does not revive a deleted session', 'beat-makes-a-row', (table, _, library) => {
  return table.send(beatOf(library, 9, 9_000, true)) === 'refused';
});

clause(
  'a heartbeat fails after others have ended the session',
  'beat-after-the-end',
  (table, _, library) => {
    table.send(
      beatOf(library, 1, 1_000, false),
      library.sessionRows.endSession(SESSION_ROW, 2_000, 2_000),
    );
    return table.send(beatOf(library, 2, 9_000, true)) === 'refused';
  },
);

clause('a live session cannot be ended by others', 'end-what-lives', (table, _, library) => {
  table.send(beatOf(library, 1, 3_000, false));
  return table.send(library.sessionRows.endSession(SESSION_ROW, 2_000, 2_000)) === 'refused';
});

clause(
  'late copies of a join and of its take grant nothing',
  'share-from-a-later-place',
  (table, client, { holdStatements: { takeFromQueue } }) => {
    table.send(client.take('a', 1, 100), client.join('b', 1));
    const place = { need: 1, order: table.row().queue[0]?.order ?? 0 };
    const entry = { units: 1, until: 9_000, token: 200 };
    const take = takeFromQueue(ROW, { id: 'b', units: 1, limit: LIMIT }, entry, place, 2_000);
    expect(table.send(take)).toBe('applied');
    table.send(client.release('b'), client.join('b', 1));
    return table.send(take) === 'refused';
  },
);

clause('a late bind does not bind another take', 'bind-any-token', (table, client) => {
  table.send(client.take('a', 1, 100), client.release('a'), client.take('a', 1, 200));
  return table.send(client.bind('a')) === 'refused';
});

/** A request times out, its retry is served and released, and then the first copy arrives. */
const LATE = { kind: 'delay', byMs: 2_500 } as const;

for (const kind of ['lock', 'semaphore'] as const) {
  guarantee(
    `a late join leaves no waiter at a ${kind}`,
    { without: 'late-join-accepted' },
    async (lib) => {
      const stage = new Stage(lib);
      const [first, second] = await stage.processes('first', 'second');
      const of = ({ holdfast }: typeof first) =>
        kind === 'lock' ? holdfast.lock('stock') : lib.semaphore(holdfast, 'stock', { permits: 2 });
      if (kind === 'semaphore') await stage.run(of(first).acquire());
      const hold = await stage.run(of(first).acquire());
      second.next('joined', LATE);
      const served = of(second).using(() => {});
      await stage.advance(1_200);
      await stage.run(Promise.all([hold.release(), served]), 1_000);
      expect(second.count('joined')).toBe(2);
      await stage.advance(1_500);
      return (await stage.run(of(first).tryAcquire())).acquired;
    },
  );
}

guarantee(
  "a reader's late take doesn't block writers, and costs no third write",
  { without: { 'late-take-follows-a-share': 'costsNoThirdWrite' } },
  async (lib) => {
    const stage = new Stage(lib);
    const [writer, reader] = await stage.processes('writer', 'reader');
    const { write } = lib.readWriteLock(writer.holdfast, 'stock');
    const hold = await stage.run(write.acquire());
    reader.next('taken', LATE);
    const served = lib.readWriteLock(reader.holdfast, 'stock').read.using(() => {});
    await stage.advance(1_200);
    await stage.run(Promise.all([hold.release(), served]), 1_000);
    await stage.advance(1_500);
    return {
      admitsWriter: (await stage.run(write.tryAcquire())).acquired,
      costsNoThirdWrite: reader.count('taken') === 2,
    };
  },
);
