/** The checks that run inside Lambda, under the policy of `connect`. */
import assert from 'node:assert/strict';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Holdfast } from 'holdfast';
import { config } from 'holdfast/config';
import { group } from 'holdfast/group';
import { names, sequence } from 'holdfast/naming';
import { transactions } from 'holdfast/transaction';
import { client } from './client.ts';
import { NAMESPACE, PROBE_MEMORY_MB } from './names.ts';
import { BUYERS, RUSHES, type Rush, type RushName } from './rush.ts';

const { STOCK = '', ORDERS = '' } = process.env;
const ROUNDS = 20;

const holdfast = new Holdfast();
const shop = transactions(holdfast, { tables: { [STOCK]: ['id'], [ORDERS]: ['id'] } });
const nothing = async () => {};

/** Each returns what it has seen, or throws. */
const PROBES = {
  async Naming() {
    const tickets = sequence(holdfast, 'numbers');
    const first = await tickets.next();
    assert((await tickets.next()) > first, 'the sequence does not grow');
    const users = names(holdfast, 'logins');
    await users.claim('ada', { owner: 'first' });
    await assert.rejects(users.claim('ada', { owner: 'second' }), { code: 'name-taken' });
    return 'a sequence grows, and a name has one owner';
  },

  async Configuration() {
    const settings = config(holdfast, 'settings');
    for (const n of [1, 2]) await settings.publish({ n });
    // Another instance, so that the value comes from the table.
    await using reader = new Holdfast();
    assert.deepEqual((await config(reader, 'settings').get()).value, { n: 2 });
    return 'the second of two versions is read';
  },

  async 'Group membership'() {
    const workers = group(holdfast, 'workers');
    const ids = async () => (await workers.view()).members.map(({ id }) => id);
    const membership = await workers.join({ id: 'probe' });
    assert.deepEqual(await ids(), ['probe']);
    await membership.leave();
    assert.deepEqual(await ids(), []);
    return 'a member is listed until it leaves';
  },

  async Locks() {
    await using rival = new Holdfast();
    const tryToken = async () => {
      const attempt = await rival.lock('gate').tryAcquire({ leaseMs: 15_000 });
      if (!attempt.acquired) return undefined;
      await attempt.hold.release();
      return attempt.hold.token;
    };
    const first = await holdfast.lock('gate').using(async ({ token }) => {
      assert.equal(await tryToken(), undefined, 'the lock has two holders');
      return token;
    });
    assert(Number(await tryToken()) > first, 'the next holder has no larger token');
    return 'a rival is refused, and gets a larger token after the release';
  },

  async Transactions() {
    const count = () =>
      holdfast.lock('counter').using((hold) =>
        shop.transact(
          async (tx) => {
            tx.guard(hold);
            const item = await tx.get(STOCK, { id: 'counter' });
            tx.put(STOCK, { id: 'counter', n: Number(item?.n ?? 0) + 1 });
          },
          { key: 'count' },
        ),
      );
    await count();
    await count();
    const { value } = await shop.transact((tx) => tx.get(STOCK, { id: 'counter' }));
    assert.equal(value?.n, 1);
    return 'a transaction under a lock, repeated with its key, took effect once';
  },

  async 'Leader election'() {
    const election = holdfast.election('chief');
    const leadership = await election.campaign('probe');
    assert.equal((await election.leader())?.value, 'probe');
    await leadership.resign();
    assert.equal(await election.leader(), undefined);
    return 'a leader is known until it resigns';
  },

  async 'Two tables'() {
    const order = (left: number) =>
      shop.transact(async (tx) => {
        tx.put(STOCK, { id: 'tea', left });
        await tx.insert(ORDERS, { id: 'first', left });
      });
    await order(2);
    await assert.rejects(order(1), { code: 'check-failed' });
    const { value } = await shop.transact((tx) =>
      Promise.all([tx.get(STOCK, { id: 'tea' }), tx.get(ORDERS, { id: 'first' })]),
    );
    assert.deepEqual([value[0]?.left, value[1]?.left], [2, 2]);
    return 'one transaction changed both tables, and a refused one changed neither';
  },

  async 'Other primitives'(context: object) {
    await client({}, context);
    return 'semaphores, read-write locks, latches, slots, ids, once, and rate limits are allowed';
  },

  async 'Another namespace'() {
    // A function without any permission would be refused too.
    await holdfast.lock('own').using(nothing);
    await using stranger = new Holdfast({ namespace: 'other' });
    const denied = { code: 'access-denied' };
    await assert.rejects(stranger.lock('own').acquire({ leaseMs: 15_000 }), denied);
    await assert.rejects(names(stranger, 'logins').resolve('ada'), denied);
    return 'a write and a read are denied';
  },

  /** By hand, because the library never mixes namespaces. IAM must look at each item. */
  async 'Forbidden transaction'() {
    const dynamo = new DynamoDB({});
    const TableName = process.env.HOLDFAST_TABLE;
    const keyIn = (namespace: string, name: string) => ({
      pk: { S: `${namespace}#probe#${name}` },
      sk: { S: 'probe' },
    });
    const write = (...keys: readonly ReturnType<typeof keyIn>[]) =>
      dynamo.transactWriteItems({
        TransactItems: keys.map((Item) => ({ Put: { TableName, Item } })),
      });
    // A function that may send no transaction at all would be refused too.
    await write(keyIn(NAMESPACE, 'a'), keyIn(NAMESPACE, 'b'));
    const Key = keyIn(NAMESPACE, 'c');
    await assert.rejects(write(Key, keyIn('other', 'c')), { name: 'AccessDeniedException' });
    const { Item } = await dynamo.getItem({ TableName, Key, ConsistentRead: true });
    assert.equal(Item, undefined, 'a part of the denied transaction was written');
    return 'a transaction with one row of another namespace is denied, and writes nothing';
  },

  async Latency() {
    const calls: Record<string, (n: number) => Promise<unknown>> = {
      'lock and release': () => holdfast.lock('timed').using(nothing),
      'claim a name': (n) => names(holdfast, 'timed').claim(`${n}`, { owner: 'probe' }),
      publish: (n) => config(holdfast, 'timed').publish({ n }),
      transaction: (n) =>
        shop.transact(async (tx) => {
          for (const table of [STOCK, ORDERS]) tx.put(table, { id: 'timed', n });
        }),
    };
    const figures: string[] = [];
    for (const [name, call] of Object.entries(calls)) figures.push(`${name} ${await time(call)}`);
    return `median/slowest of ${ROUNDS} calls with ${PROBE_MEMORY_MB} MB: ${figures.join(', ')}`;
  },
} satisfies Record<string, (context: object) => Promise<string>>;

export type ProbeName = keyof typeof PROBES;

type ProbeEvent = { readonly probe: ProbeName } | { readonly rush: RushName };

export const handler = holdfast.handler(async (event: ProbeEvent, context: object) =>
  'rush' in event ? runRush(event.rush) : PROBES[event.probe](context),
);

async function runRush(name: RushName): Promise<Rush> {
  // A request that is sent again would distort the rate.
  const instances = Array.from(
    { length: BUYERS },
    () => new Holdfast({ requestTimeoutMs: 10_000 }),
  );
  try {
    const id = `${name}/${crypto.randomUUID()}`;
    return await RUSHES[name]({ instances, table: STOCK, id, nowMs: () => performance.now() });
  } finally {
    await Promise.all(instances.map((each) => each.close()));
  }
}

async function time(call: (round: number) => Promise<unknown>): Promise<string> {
  const timesMs: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const beganMs = performance.now();
    await call(round);
    timesMs.push(Math.round(performance.now() - beganMs));
  }
  timesMs.sort((left, right) => left - right);
  return `${timesMs[ROUNDS / 2]}/${timesMs.at(-1)} ms`;
}
