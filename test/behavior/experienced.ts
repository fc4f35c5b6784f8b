/**
 * Calls that find something: a bucket that was empty, a result that is recorded, a document that
 * has changed. The subjects of the contract all start with a new instance on an empty table.
 */
import { CLAIM_STEPS } from '../contract/claim-subjects.ts';
import { type Context, on, type Subject } from '../contract/subject.ts';
import { TABLES } from '../contract/subjects.ts';
import { after } from './after.ts';
import { ONCE_SUBJECTS } from './once-subjects.ts';

const MONTH_MS = 30 * 86_400_000;

const bucketOf = ({ lib, holdfast }: Context, perMs: number) =>
  lib.rateLimit(holdfast, 'it', { limit: 6_000, perMs });
const document = ({ lib, holdfast }: Context) => lib.config(holdfast, 'it', { fallback: 0 });
const shop = ({ lib, holdfast }: Context) => lib.transactions(holdfast, { tables: TABLES });

/** Returns a document that this process has read, and another has changed a while ago. */
async function changedDocument(context: Context) {
  const known = document(context);
  await document(context.other).publish(1);
  await known.get();
  await document(context.other).publish(2);
  await context.sleep(20_000);
  return known;
}

async function emptiedBucket(context: Context, perMs: number) {
  const bucket = bucketOf(context, perMs);
  await bucket.tryTake('a', { units: 6_000 });
  await Promise.all(Array.from({ length: 20 }, () => bucket.tryTake('a')));
  return bucket;
}

export const EXPERIENCED: Readonly<Record<string, Subject>> = {
  'get: a changed document': on(changedDocument, (it) => it.get()),
  'get: a changed document, by a new object': after(changedDocument, (c) => document(c).get()),
  'valueFor: a changed document': on(changedDocument, (it) => it.valueFor('ada')),
  'valueFor: a changed document, by a new object': after(changedDocument, (c) =>
    document(c).valueFor('ada'),
  ),
  'valueFor: after an impatient caller': after(
    (c) => document(c.other).publish(1),
    async (c) => {
      const flags = document(c);
      await flags.valueFor('ada', { timeoutMs: 500 });
      await c.sleep(100);
      return flags.valueFor('bob');
    },
  ),
  'converged: a reader that has reported': after(
    async ({ lib, other, sleep }) => {
      await document(other).publish(1);
      await lib.config(other.holdfast, 'it', { report: true }).ready();
      await sleep(1_000);
    },
    (c) => document(c).converged(),
  ),
  'tryTake: an empty bucket': on(
    (c) => emptiedBucket(c, MONTH_MS),
    (it) => it.tryTake('a'),
  ),
  'tryTake: an empty bucket that another has reset': on(
    async (c) => {
      const bucket = await emptiedBucket(c, MONTH_MS);
      await bucketOf(c.other, MONTH_MS).reset('a');
      await c.sleep(10_000);
      return bucket;
    },
    async (it) => (await it.tryTake('a')).allowed,
  ),
  'tryTake: a bucket that has refilled by half': on(
    async (c) => {
      const bucket = await emptiedBucket(c, 60_000);
      await c.sleep(30_000);
      return bucket;
    },
    async (it) => (await it.tryTake('a')).allowed,
  ),
  'tryAcquire: a held lock': after(
    (c) => c.other.holdfast.lock('it').acquire(),
    (c) => c.holdfast.lock('it').tryAcquire(),
  ),
  'acquire: a short lease': after(
    async () => {},
    async (c) => {
      const hold = await c.holdfast.lock('it').acquire({ leaseMs: 3_000 });
      return hold.remainingMs() <= 3_000;
    },
  ),
  'claim: a taken name': after(
    (c) => c.lib.names(c.other.holdfast, 'it').claim('ada', { owner: 'other' }),
    (c) =>
      c.lib
        .names(c.holdfast, 'it')
        .claim('ada', { owner: 'caller' })
        .catch(({ code }) => code),
  ),
  ...ONCE_SUBJECTS,
  'transact: a recorded key': after(
    (c) => shop(c.other).transact((tx) => tx.put('items', { id: 'a' }), { key: 'it' }),
    (c) => shop(c).transact((tx) => tx.put('items', { id: 'b' }), { key: 'it' }),
  ),
  'view: a group with a member': after(
    (c) => c.lib.group(c.other.holdfast, 'it').join(),
    (c) => c.lib.group(c.holdfast, 'it').view(),
  ),
  'leader: an election with a leader': after(
    (c) => c.other.holdfast.election('it').campaign('other'),
    (c) => c.holdfast.election('it').leader(),
  ),
  ...CLAIM_STEPS,
};
