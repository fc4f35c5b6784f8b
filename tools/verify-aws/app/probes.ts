/**
 * The checks of primitives that run inside Lambda. Tests run them on tables with planted faults.
 */
import assert from 'node:assert/strict';
import { config } from '../../../lib/config/index.ts';
import { group } from '../../../lib/group/index.ts';
import type { Holdfast, HoldfastOptions } from '../../../lib/index.ts';
import { names, sequence } from '../../../lib/naming/index.ts';
import { type Transactions, transactions } from '../../../lib/transaction/index.ts';

export interface ProbePlace {
  /** The instance that wraps the handler. */
  readonly holdfast: Holdfast;
  /** Creates an instance without cached rows, which can know only what the table says. */
  readonly open: (options?: Pick<HoldfastOptions, 'namespace'>) => Holdfast;
  /** Two tables with the partition key `id`. */
  readonly stock: string;
  readonly orders: string;
  /**
   * Names all that the probe creates, and is new in each invocation. After a fault the SDK invokes
   * the function again, and a probe that found its earlier rows would fail.
   */
  readonly id: string;
}

export function shopOf({ holdfast, stock, orders }: ProbePlace): Transactions {
  return transactions(holdfast, { tables: { [stock]: ['id'], [orders]: ['id'] } });
}

const nothing = async () => {};

/** Each probe returns what it has seen, or throws. */
export const PROBES = {
  async Naming({ holdfast, open, id }) {
    await using rival = open();
    // Take the second number from another instance. A single instance would take both from the
    // block that it has reserved, and never test the table.
    const first = await sequence(holdfast, id).next();
    assert((await sequence(rival, id).next()) > first, 'the sequence does not grow');
    // Claim from both instances at the same time. A later claim would read the owner, and never
    // test the table's condition.
    const claims = await Promise.allSettled(
      [holdfast, rival].map((each, n) => names(each, id).claim('ada', { owner: `${n}` })),
    );
    const errors = claims.flatMap((claim) => (claim.status === 'rejected' ? [claim.reason] : []));
    // If the loser's response is lost, the loser can't tell whether it had the name for a moment.
    for (const error of errors)
      if (!['name-taken', 'outcome-unknown'].includes(error.code)) throw error;
    assert.equal(errors.length, 1, `the name has ${2 - errors.length} owners`);
    return 'a sequence grows, and a name has one owner';
  },

  async Configuration({ holdfast, open, id }) {
    const settings = config(holdfast, id);
    for (const n of [1, 2]) await settings.publish({ n });
    await using reader = open();
    assert.deepEqual((await config(reader, id).get()).value, { n: 2 }, 'an old version is read');
    return 'the second of two versions is read';
  },

  async 'Group membership'({ holdfast, open, id }) {
    await using reader = open();
    const ids = async () => (await group(reader, id).view()).members.map((member) => member.id);
    const membership = await group(holdfast, id).join({ id: 'probe' });
    assert.deepEqual(await ids(), ['probe'], 'a member is not listed');
    await membership.leave();
    assert.deepEqual(await ids(), [], 'a member is listed after it left');
    return 'a member is listed until it leaves';
  },

  async Locks({ holdfast, open, id }) {
    await using rival = open();
    const tryToken = async () => {
      const attempt = await rival.lock(id).tryAcquire({ leaseMs: 15_000 });
      if (!attempt.acquired) return undefined;
      await attempt.hold.release();
      return attempt.hold.token;
    };
    const first = await holdfast.lock(id).using(async ({ token }) => {
      assert.equal(await tryToken(), undefined, 'the lock has two holders');
      return token;
    });
    assert(Number(await tryToken()) > first, 'the next holder has no larger token');
    return 'a rival is refused, and gets a larger token after the release';
  },

  async Transactions(place) {
    const { holdfast, stock, id } = place;
    const shop = shopOf(place);
    const count = () =>
      holdfast.lock(id).using((hold) =>
        shop.transact(
          async (tx) => {
            tx.guard(hold);
            const item = await tx.get(stock, { id });
            tx.put(stock, { id, n: Number(item?.n ?? 0) + 1 });
          },
          { key: id },
        ),
      );
    await count();
    await count();
    const { value } = await shop.transact((tx) => tx.get(stock, { id }));
    assert.equal(value?.n, 1, `the transaction took effect ${value?.n ?? 0} times`);
    return 'a transaction under a lock, repeated with its key, took effect once';
  },

  async 'Leader election'({ holdfast, open, id }) {
    await using reader = open();
    const election = reader.election(id);
    const leadership = await holdfast.election(id).campaign('probe');
    assert.equal((await election.leader())?.value, 'probe', 'the leader is not known');
    await leadership.resign();
    assert.equal(await election.leader(), undefined, 'the leader is known after it resigned');
    return 'a leader is known until it resigns';
  },

  async 'Two tables'(place) {
    const { stock, orders, id } = place;
    const shop = shopOf(place);
    const order = (left: number) =>
      shop.transact(async (tx) => {
        tx.put(stock, { id, left });
        await tx.insert(orders, { id, left });
      });
    await order(2);
    await assert.rejects(order(1), { code: 'check-failed' });
    const { value } = await shop.transact((tx) =>
      Promise.all([tx.get(stock, { id }), tx.get(orders, { id })]),
    );
    const left = value.map((item) => item?.left);
    assert.deepEqual(left, [2, 2], `the tables have ${left.join(' and ')} instead of 2 and 2`);
    return 'one transaction changed both tables, and a refused one changed neither';
  },

  async 'Another namespace'({ holdfast, open, id }) {
    // First use the function's own namespace, or a policy that denies everything would pass.
    await holdfast.lock(id).using(nothing);
    await using stranger = open({ namespace: 'other' });
    const denied = { code: 'access-denied' };
    await assert.rejects(stranger.lock(id).acquire({ leaseMs: 15_000 }), denied);
    await assert.rejects(names(stranger, id).resolve('ada'), denied);
    return 'a write and a read are denied';
  },
} satisfies Record<string, (place: ProbePlace) => Promise<string>>;
