/** Calls with the nested values and the options that the subjects of the matrix leave out. */
import type { StandardSchema, Transaction } from '../../lib/transaction/index.ts';
import { type Context, direct, on, type Subject } from './subject.ts';
import { TABLES } from './subjects.ts';

const VALUE = { server: { ports: [80, { tls: 443 }] } };
const KEY = { id: 'a' };
const ITEM = { ...KEY, ...VALUE };
const CLAIM = { owner: 'a', meta: VALUE };
const STAGED = { rollout: { steps: [{ percent: 10, forMs: 60_000 }] } };
/** Returns its input, and only after an `await`. */
const schema: StandardSchema<object, typeof ITEM> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: async (value: unknown) => ({ value: value as typeof ITEM }),
  },
};

const election = ({ holdfast }: Context) => holdfast.election('it');
const names = ({ lib, holdfast }: Context) => lib.names(holdfast, 'it');
const group = ({ lib, holdfast }: Context) => lib.group(holdfast, 'it');
const checkedGroup = ({ lib, holdfast }: Context) => lib.group(holdfast, 'it', { schema });
const config = ({ lib, holdfast }: Context) => lib.config(holdfast, 'it', { schema });
const transactions = ({ lib, holdfast }: Context) => lib.transactions(holdfast, { tables: TABLES });
const sharded = ({ lib, holdfast }: Context) =>
  lib.semaphore(holdfast, 'it', { permits: 2, shards: 2 });
const typed = ({ lib }: Context) => lib.typedTable('items', { schema }).keyedBy('id');
const step = (body: (tx: Transaction, context: Context) => unknown) =>
  direct((c) => transactions(c).transact((tx) => body(tx, c)));

async function published(context: Context) {
  for (const number of [1, 2]) await config(context).publish({ number });
  return config(context);
}

/** Each name ends with the method that is called. */
export const NESTED: Readonly<Record<string, Subject>> = {
  'nested Election.campaign': on(election, (it) => it.campaign(VALUE)),
  'nested Election.lead': on(election, (it) => it.lead(VALUE, () => {})),
  'nested Leadership.proclaim': on(
    (c) => election(c).campaign(1),
    (it) => it.proclaim(VALUE),
  ),
  'nested Names.claim': on(names, (it) => it.claim('ada', CLAIM)),
  'nested Group.join': on(group, (it) => it.join({ meta: VALUE })),
  'checked Group.join': on(checkedGroup, (it) => it.join({ meta: ITEM, check: () => true })),
  'nested Membership.update': on(
    (c) => group(c).join(),
    (it) => it.update({ meta: VALUE }),
  ),
  'nested Config.publish': on(published, (it) => it.publish(VALUE, STAGED)),
  'nested Config.rollback': on(published, (it) => it.rollback(STAGED)),
  'running lib.schedule': direct(async ({ lib, holdfast, work, sleep }) => {
    const job = lib.schedule(holdfast, 'it', '*/5 * * * * *', work, {});
    await sleep(12_000);
    await job.stop();
  }),
  'TypedTable.get': step((tx, c) => typed(c).get(tx, KEY)),
  'TypedTable.put': step((tx, c) => typed(c).put(tx, ITEM)),
  'TypedTable.insert': step((tx, c) => typed(c).insert(tx, ITEM)),
  'TypedTable.update': step((tx, c) => {
    tx.put('items', KEY);
    return typed(c).update(tx, KEY, { set: VALUE });
  }),
  'sharded Semaphore.acquire': on(sharded, (it) => it.acquire({})),
  'sharded Semaphore.tryAcquire': on(sharded, (it) => it.tryAcquire({})),
  'sharded Semaphore.using': on(sharded, (it) => it.using(() => {}, {})),
  'nested lib.once': direct((c) => c.lib.once(c.holdfast, 'it', c.work, { fingerprint: VALUE })),
  'nested Transactions.transact': on(transactions, (it) =>
    it.transact((tx) => tx.put('items', KEY), { key: 'it', fingerprint: VALUE }),
  ),
  'nested Transaction.put': step((tx) => tx.put('items', ITEM)),
  'nested Transaction.insert': step((tx) => tx.insert('items', ITEM)),
  'nested Transaction.update': step((tx) =>
    tx.update('items', KEY, { set: VALUE, remove: ['old'], mustExist: false }),
  ),
  'nested Transaction.claim': step((tx, c) => tx.claim(names(c), 'ada', CLAIM)),
  'nested Transaction.publish': step((tx, c) => tx.publish(config(c), VALUE, {})),
};
