import { afterEach, describe, expect, test, vi } from 'vitest';
import { resize } from '../../../lib/core/hold/row/busy-resize.ts';
import { markEnding, revokeEntry } from '../../../lib/core/hold/row/busy-statements.ts';
import type { Holder, Row } from '../../../lib/core/hold/row/rows.ts';
import { checkIn } from '../../../lib/core/hold/row/statements.ts';
import { counterOf, draw, ticketOf } from '../../../lib/core/hold/row/tickets.ts';
import { Holds } from '../../../lib/core/holdable/holds.ts';
import { TableClient } from '../../../lib/core/request/client.ts';
import { createRuntime } from '../../../lib/core/runtime/runtime.ts';
import { DynamoEngine } from '../../../lib/core/table/dynamo/engine.ts';
import type { WriteStatement } from '../../../lib/core/table/engine.ts';
import type { UpdateStatement } from '../../../lib/core/table/statement.ts';
import { systemClock } from '../../../lib/core/util/clock.ts';
import { systemRandom } from '../../../lib/core/util/random.ts';
import { Election } from '../../../lib/election/election.ts';
import {
  cancelMove,
  freeEntry,
  markReleased,
  moveEntry,
  restoreEntry,
} from '../../../lib/locks/exports/export-rows.ts';
import { Lock } from '../../../lib/locks/lock.ts';
import { Locks } from '../../../lib/locks/locks.ts';
import { ReadWriteLock } from '../../../lib/locks/read-write-lock.ts';
import { Semaphore } from '../../../lib/locks/semaphore.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import { lackOf } from './capabilities.ts';
import { ENGINES, freshKey, type RunningEngine, TABLE, useEngine } from './engines.ts';

describe.each(ENGINES)('a hold on $name', (engine) => {
  const running = useEngine(engine);
  const memory = new MemoryEngine({ tables: { [TABLE]: ['pk', 'sk'] } });
  const opened: Holds[] = [];

  test.beforeEach((context) => {
    if (engine.unavailable !== undefined) context.skip(engine.unavailable);
  });

  afterEach(async () => {
    const reports = await Promise.all(opened.splice(0).map((holds) => holds.close(1_000)));
    expect(reports.flatMap(({ unreleased }) => unreleased)).toEqual([]);
  });

  function engineOf({ client }: RunningEngine) {
    return client === undefined ? memory : new DynamoEngine({ client });
  }

  /** Opens processes that share the engine's table. */
  function open(...labels: readonly string[]): readonly Holds[] {
    const processes = labels.map((label) => {
      return new Holds(
        createRuntime({
          client: new TableClient({
            engine: engineOf(running()),
            table: TABLE,
            namespace: 'holds',
            label,
            clock: systemClock,
            random: systemRandom,
            requestTimeoutMs: 1_000,
          }),
          defaultLeaseMs: () => 15_000,
          closeTimeoutMs: 10_000,
          renews: true,
        }),
      );
    });
    opened.push(...processes);
    return processes;
  }

  test('keeps the presence of its waiters, and gives tickets to a crowd', async () => {
    const name = freshKey().pk;
    const [first, ...others] = open(...'abcdefghijkl') as [Holds, ...Holds[]];
    const hold = await new Lock(first, name).acquire();
    const { row } = hold.grant;
    const served = Promise.all(others.map((holds) => new Lock(holds, name).using(() => {})));
    await vi.waitFor(async () => expect((await row.load())?.queue).toHaveLength(11), 10_000);
    const seen = row.last;
    const waiter = seen?.queue[0];
    if (seen === undefined || waiter === undefined) throw new Error('expected a waiter');
    expect(seen.called).toBeGreaterThan(0);
    expect(waiter.presence).toMatchObject({ leaseMs: 15_000, isNeverRenewed: false });

    const seenAt = (waiter.presence?.seenAt ?? 0) + 1_000;
    await row.write(checkIn(row.address, waiter, seenAt));
    expect(row.last?.queue[0]).toEqual({ ...waiter, presence: { ...waiter.presence, seenAt } });
    const counter = row.client.addressOf(counterOf(row.resource));
    const restart = draw(counter, { ...seen, called: 100 }, true, seenAt);
    expect(await row.client.write(restart, ticketOf)).toEqual({ kind: 'applied', row: 101 });
    await hold.release();
    await served;
  });

  test('can be a lock, held by one process at a time in order of arrival', async () => {
    const name = freshKey().pk;
    const order: string[] = [];
    const tokens: number[] = [];
    const locks = open('a', 'b', 'c').map((holds) => new Lock(holds, name));
    let holders = 0;
    const work = locks.map(async (lock, index) => {
      for (let round = 0; round < 5; round += 1) {
        await lock.using(async ({ token }) => {
          holders += 1;
          order.push(`${index}${holders}`);
          tokens.push(token);
          await Promise.resolve();
          holders -= 1;
        });
      }
    });
    await Promise.all(work);
    expect(order).toHaveLength(15);
    expect(order.every((each) => each.endsWith('1'))).toBe(true);
    expect(tokens).toEqual(tokens.toSorted((one, other) => one - other));
  });

  test('is refused to others that only try, with the name of its holder', async () => {
    const name = freshKey().pk;
    const [a, b] = open('a', 'b').map((holds) => new Lock(holds, name));
    const hold = await a?.acquire();
    const result = await b?.tryAcquire();
    expect(result).toMatchObject({ acquired: false, holders: [{ label: 'a' }], waiting: [] });
    expect(await hold?.release()).toEqual({ outcome: 'released' });
    const next = await b?.tryAcquire();
    expect(next?.acquired).toBe(true);
    if (next?.acquired) await next.hold.release();
  });

  test('allows guarded writes only while it lasts', async (context) => {
    const why = engine.name === 'memory' ? undefined : lackOf(engine.name, 'transactions');
    if (why !== undefined) context.skip(why);
    const { pk } = freshKey();
    const [holds] = open('a');
    const hold = await new Lock(holds as Holds, pk).acquire();
    const item = { pk: { S: pk }, sk: { S: 'data' } };
    const statements = [{ kind: 'put', table: TABLE, item } as const, hold.state.guardCondition()];
    const write = () => engineOf(running()).transactWrite(statements);
    expect((await write()).kind).toBe('applied');
    await hold.release();
    expect((await write()).kind).toBe('cancelled');
    expect(() => hold.state.guardCondition()).toThrow('it was released');
  });

  test('can be of permits, whose number can change', async () => {
    const name = freshKey().pk;
    const [a, b] = open('a', 'b').map((holds) => new Semaphore(holds, name, { permits: 3 }));
    const two = await a?.acquire({ permits: 2 });
    expect(await b?.tryAcquire({ permits: 2 })).toMatchObject({ acquired: false, free: 1 });
    await expect(b?.resize(1)).rejects.toMatchObject({ code: 'permits-held' });
    await b?.resize(4);
    const more = await b?.acquire({ permits: 2 });
    expect(await a?.explain()).toMatchObject({ free: 0, holders: [{ units: 2 }, { units: 2 }] });
    await Promise.all([two?.release(), more?.release()]);
  });

  test('can be of several locks, all or none of them', async () => {
    const name = freshKey().pk;
    const [a, b] = open('a', 'b') as [Holds, Holds];
    const names = [`${name}/y`, `${name}/x`];
    const ours = new Locks(a, names);
    const hold = await ours.acquire();
    const result = await new Locks(b, names).tryAcquire();
    expect(result).toMatchObject({ acquired: false, name: names[1], holders: [{ label: 'a' }] });
    const waits = new Locks(b, names.toReversed()).acquire({ timeoutMs: 10_000 });
    expect(await hold.release()).toEqual({ outcome: 'released' });
    const next = await waits;
    for (const each of names) expect(next.tokens[each]).toBeGreaterThan(hold.tokens[each] ?? 0);
    await next.release();
  });

  test('can be a leadership, which its leader can transfer', async () => {
    const name = freshKey().pk;
    const [a, b, c] = open('a', 'b', 'c').map((holds) => new Election(holds, name));
    const leading = await a?.campaign({ port: 1 });
    const next = b?.campaign('b');
    await vi.waitUntil(async () => (await a?.explain())?.waiting.length === 1, 10_000);
    const last = c?.campaign('c');
    await vi.waitUntil(async () => (await a?.explain())?.waiting.length === 2, 10_000);
    await leading?.proclaim({ port: 2 });
    expect(await c?.leader()).toEqual({ label: 'a', term: leading?.term, value: { port: 2 } });
    expect(await leading?.transferTo('c')).toEqual({ outcome: 'released' });
    const chosen = await last;
    expect(chosen?.term).toBeGreaterThan(leading?.term ?? 0);
    expect(await a?.leader()).toEqual({ label: 'c', term: chosen?.term, value: 'c' });
    await chosen?.resign();
    await (await next)?.resign();
    expect(await a?.leader()).toBeUndefined();
  });

  test('turns back into an export, unless an operator has ended it', async () => {
    const [holds] = open('a') as [Holds];
    const hold = await new Lock(holds, freshKey().pk).acquire();
    const { row, id, entry } = hold.grant;
    const restoring = restoreEntry(row.address, id, { ...entry, id: 'it' }, Date.now());
    const restore = async () => (await row.write(restoring)).kind;
    const mark = (isEnding?: true) =>
      row.amend(() => ({ event: 'ended', hold: { ...entry, id, isEnding } }));
    await mark(true);
    expect(await restore()).toBe('refused');
    await mark();
    expect(await restore()).toBe('applied');
    await hold.release();
  });

  test.each([false, true])(
    'moves to another entry once, as a grant: %s',
    async (isExclusiveGrant) => {
      const [holds] = open('a') as [Holds];
      const hold = await new Lock(holds, freshKey().pk).acquire();
      const { row, id, entry } = hold.grant;
      const twice = async (statement: UpdateStatement) => [
        (await row.write(statement)).kind,
        (await row.write(statement)).kind,
      ];
      const once = ['applied', 'refused'];
      expect(await twice(cancelMove(row.address, { ...entry, id }))).toEqual(once);
      const from = { ...entry, id, token: entry.token + 1 };
      const to = { ...entry, id: 'it', token: entry.token + 100 };
      const move = { event: 'adopted', from, to, isExclusiveGrant } as const;
      expect(await twice(moveEntry(row.address, move, Date.now()))).toEqual(once);
      await row.write(markReleased(row.address, to.id));
      expect((await row.write(restoreEntry(row.address, to.id, from, 0))).kind).toBe('refused');
      expect(await twice(freeEntry(row.address, to, Date.now()))).toEqual(once);
      expect(row.last).toMatchObject({ free: 1, holders: [] });
      await hold.release();
    },
  );

  test('of a busy semaphore are resized and ended by statements that apply once', async () => {
    const name = freshKey().pk;
    const [holds] = open('a') as [Holds];
    const permits = new Semaphore(holds, name, { permits: 3 });
    const taken = [await permits.acquire(), await permits.acquire()];
    const row = holds.row({ kind: 'semaphore', name });
    const twice = async (make: (seen: Row) => WriteStatement | undefined) => {
      const statement = make(row.last as Row) as WriteStatement;
      const kinds = [(await row.write(statement)).kind, (await row.write(statement)).kind];
      expect(kinds).toEqual(['applied', 'refused']);
    };
    for (const growth of [4, 0, -2]) {
      await twice((seen) => resize(row.address, seen, growth, Date.now()));
    }
    const [holder, other] = (row.last as Row).holders as [Holder, Holder];
    expect((await row.write(markEnding(row.address, other))).kind).toBe('applied');
    const tombstone = { ...holder, id: `${holder.id}!ended` };
    for (const end of [
      { holder, tombstone, revoked: ['first'] },
      { holder: other, revoked: ['first', 'second'] },
    ]) {
      await twice((seen) => revokeEntry(row.address, seen, end, Date.now()));
    }
    expect(row.last).toMatchObject({ free: 4, declared: 3, holders: [{ id: tombstone.id }] });
    await Promise.all(taken.map((hold) => hold.release()));
  });

  test('can be of a read-write lock, and can be converted', async () => {
    const name = freshKey().pk;
    const [a, b] = open('a', 'b').map((holds) => new ReadWriteLock(holds, name));
    const writing = await a?.write.acquire();
    expect((await b?.read.tryAcquire())?.acquired).toBe(false);
    const reading = await writing?.downgrade();
    const other = await b?.read.acquire();
    expect(await reading?.tryUpgrade()).toBeUndefined();
    await other?.release();
    const again = await reading?.tryUpgrade();
    expect(again?.token).toBeGreaterThan(writing?.token ?? 0);
    expect((await b?.read.tryAcquire())?.acquired).toBe(false);
    await again?.release();
  });
});
