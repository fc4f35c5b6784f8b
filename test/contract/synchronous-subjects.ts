/** Calls that the matrix leaves out, because they return at once or send no request. */
import type { Transaction } from '../../lib/transaction/index.ts';
import { type Context, direct, type Subject } from './subject.ts';
import { TABLES } from './subjects.ts';

const KEY = { id: 'a' };
const RATE = { limit: 10, perMs: 1_000 };
const ROLLOUT = { steps: [{ percent: 10, forMs: 60_000 }] };

const call = (make: (context: Context) => unknown) => direct(async (context) => make(context));
const hold = ({ holdfast }: Context) => holdfast.lock('it').acquire();

function step(body: (tx: Transaction, context: Context) => unknown): Subject {
  return call((c) =>
    c.lib.transactions(c.holdfast, { tables: TABLES }).transact((tx) => body(tx, c)),
  );
}

async function balancer({ lib, holdfast }: Context) {
  const group = lib.group(holdfast, 'it');
  await group.join();
  await group.view();
  return group.balancer({});
}

/** A call that opens something also uses it, to show an argument that makes a later call fail. */
export const SYNCHRONOUS: Readonly<Record<string, Subject>> = {
  'Holdfast.lock': call(hold),
  'Holdfast.election': call(({ holdfast }) => holdfast.election('it').leader()),
  'Holdfast.handler': call(({ holdfast, work }) => void holdfast.handler(work)),
  'Hold.fence': call(async (c) => (await hold(c)).fence({ TableName: 'items', Item: KEY }, {})),
  'Hold.guard': call(async (c) => (await hold(c)).guard({ marshalled: true })),
  locks: call(({ lib, holdfast }) => lib.locks(holdfast, ['a', 'b']).acquire()),
  readWriteLock: call(({ lib, holdfast }) => lib.readWriteLock(holdfast, 'it').read.acquire()),
  semaphore: call(({ lib, holdfast }) => lib.semaphore(holdfast, 'it', { permits: 2 }).acquire()),
  claims: call(({ lib, holdfast }) => lib.claims(holdfast, 'it', { limit: 2 }).explain()),
  slots: call(({ lib, holdfast }) => lib.slots(holdfast, 'it', { size: 2 }).acquire()),
  latch: call(({ lib, holdfast }) => lib.latch(holdfast, 'it', { count: 1 }).countDown('part')),
  barrier: call(({ lib, holdfast }) => lib.barrier(holdfast, 'it', { parties: 2 }).waiting()),
  sequence: call(({ lib, holdfast }) => lib.sequence(holdfast, 'it', {}).next()),
  ids: call(({ lib, holdfast }) => lib.ids(holdfast, 'it', {}).ready()),
  names: call(({ lib, holdfast }) => lib.names(holdfast, 'it').resolve('ada')),
  config: call(async ({ lib, holdfast }) => {
    const document = lib.config(holdfast, 'it', {});
    await document.publish(1);
    await document.publish(2, { rollout: ROLLOUT });
    return document.get();
  }),
  group: call(({ lib, holdfast }) => lib.group(holdfast, 'it', {}).join({ meta: {} })),
  'Group.balancer': call(async (c) => (await balancer(c)).pick()),
  'Balancer.pick': call(async (c) => (await balancer(c)).pick({})),
  'Balancer.using': call(async (c) => (await balancer(c)).using(c.work)),
  'Balancer.withRetries': call(async (c) => (await balancer(c)).withRetries(c.work, {})),
  'Balancer.owners': call(async (c) => (await balancer(c)).owners('key', 1)),
  rateLimit: call(({ lib, holdfast }) => lib.rateLimit(holdfast, 'it', RATE).tryTake('a')),
  quota: call(({ lib, holdfast, work }) => lib.quota(holdfast, 'it', RATE).use(1, work)),
  schedule: call(({ lib, holdfast, work }) =>
    lib.schedule(holdfast, 'it', '0 3 * * *', work, {}).stop(),
  ),
  onceControl: call(({ lib, holdfast }) => lib.onceControl(holdfast, 'it').status()),
  transactions: step((tx) => tx.put('items', KEY)),
  'Transaction.put': step((tx) => tx.put('items', KEY)),
  'Transaction.update': step((tx) =>
    tx.update('items', KEY, { set: { count: 1 }, mustExist: false }),
  ),
  'Transaction.delete': step((tx) => tx.delete('items', KEY)),
  'Transaction.add': step((tx) => tx.add({ Put: { TableName: 'items', Item: KEY } })),
  'Transaction.guard': step(async (tx, c) => tx.guard(await hold(c))),
  'Transaction.onCommit': step((tx, c) => tx.onCommit(c.work)),
};
