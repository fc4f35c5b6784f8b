/** Calls that the matrix leaves out, because they return at once or send no request. */
import type { Transaction } from '../../lib/transaction/index.ts';
import { type Context, direct, type Subject } from './subject.ts';
import { TABLES } from './subjects.ts';

const KEY = { id: 'a' };
const RATE = { limit: 10, perMs: 1_000 };
const ROLLOUT = { steps: [{ percent: 10, forMs: 60_000 }] };

const call = (make: (context: Context) => unknown) => direct(async (context) => make(context));
const hold = ({ holdfast }: Context) => holdfast.lock('it').acquire();

/** A call that creates an object from the instance, as a handler may do for each request. */
function factory<Made>(
  create: (context: Pick<Context, 'lib' | 'holdfast'>) => Made,
  use: (made: Made) => unknown = () => {},
): Subject {
  const make: Subject['make'] = (context) => {
    const made = create(context);
    return () => use(made);
  };
  return { ...call((context) => make(context)()), make };
}

const nothing = () => {};
const useOnce = (it: { using(work: () => void): Promise<void> }) => it.using(nothing);
const shop = ({ lib, holdfast }: Pick<Context, 'lib' | 'holdfast'>) =>
  lib.transactions(holdfast, { tables: TABLES });

function step(body: (tx: Transaction, context: Context) => unknown): Subject {
  return call((c) => shop(c).transact((tx) => body(tx, c)));
}

async function balancer({ lib, holdfast }: Context) {
  const group = lib.group(holdfast, 'it');
  await group.join();
  await group.view();
  return group.balancer({});
}

/** A call that opens something also uses it, to show an argument that makes a later call fail. */
export const SYNCHRONOUS: Readonly<Record<string, Subject>> = {
  'Holdfast.lock': factory((c) => c.holdfast.lock('it'), useOnce),
  'Holdfast.election': factory(
    (c) => c.holdfast.election('it'),
    (it) => it.leader(),
  ),
  'Holdfast.handler': call(({ holdfast, work }) => void holdfast.handler(work)),
  'Hold.fence': call(async (c) => (await hold(c)).fence({ TableName: 'items', Item: KEY }, {})),
  'Hold.guard': call(async (c) => (await hold(c)).guard({ marshalled: true })),
  'Hold.whenEnded': call(async (c) => {
    const held = await hold(c);
    await Promise.all([held.whenEnded({}), held.release()]);
  }),
  'LocksHold.guards': call(async (c) =>
    (await c.lib.locks(c.holdfast, ['a']).acquire()).guards({ marshalled: true }),
  ),
  locks: factory((c) => c.lib.locks(c.holdfast, ['a', 'b']), useOnce),
  readWriteLock: factory(
    (c) => c.lib.readWriteLock(c.holdfast, 'it'),
    (it) => useOnce(it.read),
  ),
  semaphore: factory((c) => c.lib.semaphore(c.holdfast, 'it', { permits: 2 }), useOnce),
  claims: factory(
    (c) => c.lib.claims(c.holdfast, 'it', { limit: 2 }),
    (it) => it.explain(),
  ),
  slots: factory((c) => c.lib.slots(c.holdfast, 'it', { size: 2 }), useOnce),
  latch: factory(
    (c) => c.lib.latch(c.holdfast, 'it', { count: 1 }),
    (it) => it.countDown('part'),
  ),
  barrier: factory(
    (c) => c.lib.barrier(c.holdfast, 'it', { parties: 2 }),
    (it) => it.waiting(),
  ),
  doubleBarrier: factory((c) => c.lib.doubleBarrier(c.holdfast, 'it', { parties: 2 })),
  sequence: factory(
    (c) => c.lib.sequence(c.holdfast, 'it', {}),
    (it) => it.next(),
  ),
  ids: factory(
    (c) => c.lib.ids(c.holdfast, 'it', {}),
    (it) => it.ready(),
  ),
  'Ids.decode': call(async ({ lib, holdfast }) => {
    const ids = lib.ids(holdfast, 'it');
    await ids.ready();
    return ids.decode(ids.next());
  }),
  names: factory(
    (c) => c.lib.names(c.holdfast, 'it'),
    (it) => it.resolve('ada'),
  ),
  config: factory(
    (c) => c.lib.config(c.holdfast, 'it', { report: true }),
    async (document) => {
      await document.publish(1);
      await document.publish(2, { rollout: ROLLOUT });
      await document.get();
      await document.rollout.finish();
    },
  ),
  group: factory(
    (c) => c.lib.group(c.holdfast, 'it', {}),
    async (it) => (await it.join({ meta: {} })).leave(),
  ),
  'Group.balancer': call(async (c) => (await balancer(c)).pick()),
  'Balancer.pick': call(async (c) => (await balancer(c)).pick({})),
  'Balancer.using': call(async (c) => (await balancer(c)).using(c.work)),
  'Balancer.withRetries': call(async (c) => (await balancer(c)).withRetries(c.work, {})),
  'Balancer.owners': call(async (c) => (await balancer(c)).owners('key', 1)),
  'Balancer.owner': call(async (c) => (await balancer(c)).owner('key')),
  rateLimit: factory(
    (c) => c.lib.rateLimit(c.holdfast, 'it', RATE),
    (it) => it.tryTake('a'),
  ),
  quota: factory(
    (c) => c.lib.quota(c.holdfast, 'it', RATE),
    (it) => it.use(1, nothing),
  ),
  runCoordinator: factory((c) => c.lib.runCoordinator(c.holdfast)),
  scheduleControl: factory(
    (c) => c.lib.scheduleControl(c.holdfast, 'it'),
    (it) => it.history(),
  ),
  consumeOnce: factory((c) => c.lib.consumeOnce(c.holdfast, 'it', nothing, {})),
  consumeInTransaction: factory((c) => c.lib.consumeInTransaction(shop(c), 'it', nothing, {})),
  outbox: factory((c) => c.lib.outbox(c.holdfast, 'it')),
  'Outbox.send': step((tx, c) => c.lib.outbox(c.holdfast, 'it').send(tx, { id: 'a' }, {})),
  schedule: call(({ lib, holdfast, work }) =>
    lib.schedule(holdfast, 'it', '0 3 * * *', work, {}).stop(),
  ),
  onceControl: factory(
    (c) => c.lib.onceControl(c.holdfast, 'it'),
    (it) => it.status(),
  ),
  transactions: factory(shop, (it) => it.transact((tx) => tx.put('items', KEY))),
  'Transaction.release': step(async (tx, c) => tx.release(await hold(c))),
  'Transaction.put': step((tx) => tx.put('items', KEY)),
  'Transaction.update': step((tx) =>
    tx.update('items', KEY, { set: { count: 1 }, mustExist: false }),
  ),
  'Transaction.delete': step((tx) => tx.delete('items', KEY)),
  'Transaction.add': step((tx) => tx.add({ Put: { TableName: 'items', Item: KEY } })),
  'Transaction.guard': step(async (tx, c) => tx.guard(await hold(c))),
  'Transaction.onCommit': step((tx, c) => tx.onCommit(c.work)),
};
