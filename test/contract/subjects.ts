import type { WaitOptions } from '../../lib/core/util/option-checks.ts';
import type { GroupEvent } from '../../lib/group/index.ts';
import { isHoldfastError } from '../../lib/index.ts';
import type { Transaction } from '../../lib/transaction/index.ts';
import { CLAIMS } from './claim-subjects.ts';
import { BOTH, type Context, direct, on, onEach, SIGNAL, type Subject, until } from './subject.ts';

type Subjects = Readonly<Record<string, Subject>>;
type Open<Target> = (context: Context) => Target;

export const TABLES = { items: ['id'] } as const;
const TIMED = { takes: BOTH };
const SETTLING = { takes: BOTH, ending: 'settles' } as const;
const PATIENT = { takes: BOTH, awaitsTable: 'with-timeout' } as const;
const QUIET = { neverThrows: true } as const;

/** Facts of a call that waits for the hold that `acquire` takes. */
function held(acquire: Open<Promise<{ release(): unknown }>>) {
  const occupy = async (context: Context) => {
    const hold = await acquire(context);
    return () => hold.release();
  };
  return { takes: BOTH, occupy };
}

const lock = ({ holdfast }: Context, number = 0) => holdfast.lock(`it-${number}`);
const hold = (context: Context, number = 0) => lock(context, number).acquire();
const locks = ({ lib, holdfast }: Context, number = 0) =>
  lib.locks(holdfast, [`a-${number}`, `b-${number}`, `it-${number}`]);
const permit = ({ lib, holdfast }: Context) => lib.semaphore(holdfast, 'it', { permits: 1 });
const sides = ({ lib, holdfast }: Context, number = 0) => lib.readWriteLock(holdfast, `${number}`);
const slots = ({ lib, holdfast }: Context) => lib.slots(holdfast, 'it', { size: 64 });
const slotEach = ({ lib, holdfast, callers }: Context) =>
  lib.slots(holdfast, 'it', { size: callers });
const exported = async (context: Context, number: number) =>
  context.lib.exportHold(await hold(context, number), { leaseMs: 60_000 });
const LOCK = held(hold);
const PERMIT = held((context) => permit(context).acquire());

/** Returns false if it ends without having had a slot. */
async function keep(context: Context, options: WaitOptions): Promise<boolean> {
  return (await slotEach(context).keep(() => [context.work()], options)) !== undefined;
}

async function takeAllSlots(context: Context) {
  const taking = Array.from({ length: context.callers }, () => slotEach(context).acquire());
  const taken = await Promise.all(taking);
  return { release: () => Promise.all(taken.map((slot) => slot.release())) };
}

const LOCKS: Subjects = {
  'Lock.isHeld': on(lock, (it, options) => it.isHeld(options), TIMED),
  'Holdable.tryAcquire': on(lock, (it, options) => it.tryAcquire(options), TIMED),
  'Holdable.acquire': on(lock, (it, options) => it.acquire(options), LOCK),
  'Holdable.using': direct((c, options) => lock(c).using(c.work, options), LOCK),
  'Holdable.explain': on(lock, (it, options) => it.explain(options), TIMED),
  'Holdable.end': on(lock, (it, options) => it.end('nobody', options), TIMED),
  'Hold.release': onEach(hold, (it) => it.release(), QUIET),
  'Locks.tryAcquire': on(locks, (it, options) => it.tryAcquire(options), TIMED),
  'Locks.acquire': on(locks, (it, options) => it.acquire(options), LOCK),
  'Locks.using': direct((c, options) => locks(c).using(c.work, options), LOCK),
  'LocksHold.release': onEach(
    (c, number) => locks(c, number).acquire(),
    (it) => it.release(),
    QUIET,
  ),
  'Semaphore.tryAcquire': on(permit, (it, options) => it.tryAcquire(options), TIMED),
  'Semaphore.acquire': on(permit, (it, options) => it.acquire(options), PERMIT),
  'Semaphore.using': direct((c, options) => permit(c).using(c.work, options), PERMIT),
  'Semaphore.explain': on(permit, (it, options) => it.explain(options), TIMED),
  'Semaphore.end': on(permit, (it, options) => it.end('nobody', options), TIMED),
  'Semaphore.resize': on(permit, (it, options, n) => it.resize(2 + n, options), TIMED),
  'ReadHold.tryUpgrade': onEach(
    (c, number) => sides(c, number).read.acquire(),
    (it, _, options) => it.tryUpgrade(options),
    TIMED,
  ),
  'WriteHold.downgrade': onEach(
    (c, number) => sides(c, number).write.acquire(),
    (it) => it.downgrade(),
    QUIET,
  ),
  'Slots.acquire': on(slots, (it, options) => it.acquire(options), TIMED),
  'Slots.using': on(slots, (it, options) => it.using(() => undefined, options), {
    ...TIMED,
    ending: 'leaves or releases',
  }),
  'Slots.keep': direct((c, options) => keep(c, options), {
    ...held(takeAllSlots),
    ...PATIENT,
    isLongRunning: true,
  }),
  'Slots.holders': on(slots, (it, options) => it.holders(options), TIMED),
  endings: direct(({ lib, holdfast }, options) => lib.endings(holdfast, 'it', options), TIMED),
  exportHold: onEach(
    hold,
    (it, { lib }, options) => lib.exportHold(it, { leaseMs: 60_000, ...options }),
    TIMED,
  ),
  adopt: onEach(
    exported,
    (it, { lib, holdfast }, options) => lib.adopt(holdfast, it, options),
    TIMED,
  ),
  releaseExport: onEach(
    exported,
    (it, { lib, holdfast }, options) => lib.releaseExport(holdfast, it, options),
    TIMED,
  ),
};

const election = ({ holdfast }: Context, number = 0) => holdfast.election(`it-${number}`);
const term = (context: Context, number = 0) => election(context, number).campaign('first');

/** Returns false if it ends without having led. */
async function lead(context: Context, options: WaitOptions): Promise<boolean> {
  const body = () => [context.work()];
  return (await election(context).lead('a', body, options)) !== undefined;
}

const ELECTIONS: Subjects = {
  'Election.campaign': on(election, (it, options) => it.campaign('a', options), held(term)),
  'Election.lead': direct((c, options) => lead(c, options), {
    ...held(term),
    ...PATIENT,
    isLongRunning: true,
  }),
  'Election.observe': on(election, (it, options) => until(it.observe(options), Boolean), {
    takes: SIGNAL,
    supply: term,
    awaitsTable: 'always',
    isLongRunning: true,
  }),
  'Election.leader': on(election, (it, options) => it.leader(options), TIMED),
  'Election.explain': on(election, (it, options) => it.explain(options), TIMED),
  'Election.end': on(election, (it, options) => it.end('nobody', options), TIMED),
  'Leadership.proclaim': on(term, (it, options, n) => it.proclaim(n, options), TIMED),
  'Leadership.resign': onEach(term, (it) => it.resign(), QUIET),
  'Leadership.transferTo': onEach(
    term,
    (it, _, options) => it.transferTo('nobody', options),
    TIMED,
  ),
};

const latch = ({ lib, holdfast }: Context) => lib.latch(holdfast, 'it', { count: 1 });
const barrier = ({ lib, holdfast, callers }: Context) =>
  lib.barrier(holdfast, 'it', { parties: callers + 1 });
const double = ({ lib, holdfast, callers }: Context) =>
  lib.doubleBarrier(holdfast, 'it', { parties: callers + 1 });

/** Lets all parties in, with the one that the other process stands for. */
async function inside(context: Context) {
  const ids = ['other', ...Array.from({ length: context.callers }, (_, number) => `${number}`)];
  await Promise.all(ids.map((id) => double(context).enter({ id })));
  return double(context);
}

const MEETINGS: Subjects = {
  'Latch.countDown': on(latch, (it, options, n) => it.countDown(`${n}`, options), TIMED),
  'Latch.remaining': on(latch, (it, options) => it.remaining(options), TIMED),
  'Latch.wait': on(latch, (it, options) => it.wait(options), {
    ...PATIENT,
    supply: (c) => latch(c).countDown('part'),
  }),
  'Barrier.waiting': on(barrier, (it, options) => it.waiting(options), TIMED),
  'Barrier.arrive': on(barrier, (it, options, n) => it.arrive({ ...options, id: `${n}` }), {
    ...SETTLING,
    ...PATIENT,
    supply: (c) => barrier(c).arrive({ id: 'other' }),
  }),
  'DoubleBarrier.enter': on(double, (it, options, n) => it.enter({ ...options, id: `${n}` }), {
    ...SETTLING,
    ...PATIENT,
    supply: (c) => double(c).enter({ id: 'other' }),
  }),
  'DoubleBarrier.leave': on(inside, (it, options, n) => it.leave({ ...options, id: `${n}` }), {
    ...SETTLING,
    ...PATIENT,
    supply: (c) => double(c).leave({ id: 'other' }),
  }),
};

const sequence = ({ lib, holdfast }: Context) => lib.sequence(holdfast, 'it');
const names = ({ lib, holdfast }: Context) => lib.names(holdfast, 'it');
const ids = ({ lib, holdfast }: Context, number = 0) => lib.ids(holdfast, `it-${number}`);
const OWNER = { owner: 'a' };

async function claimed(context: Context) {
  const numbers = Array.from({ length: context.callers }, (_, number) => number);
  await Promise.all(numbers.map((number) => names(context).claim(`${number}`, OWNER)));
  return names(context);
}

async function readyIds(context: Context, number = 0) {
  const opened = ids(context, number);
  await opened.ready();
  return opened;
}

const NAMING: Subjects = {
  'Sequence.next': on(sequence, (it, options) => it.next(options), TIMED),
  'Sequence.take': on(sequence, (it, options) => it.take(3, options), TIMED),
  'Sequence.advanceTo': on(sequence, (it, options, n) => it.advanceTo(9 + n, options), TIMED),
  'Ids.ready': on(ids, (it, options) => it.ready(options), PATIENT),
  'Names.claim': on(names, (it, options) => it.claim('ada', { ...options, ...OWNER }), TIMED),
  'Names.resolve': on(names, (it, options) => it.resolve('ada', options), TIMED),
  'Names.list': on(names, (it, options) => it.list(options), TIMED),
  'Names.release': on(claimed, (it, options) => it.release('0', { ...options, ...OWNER }), TIMED),
};

const config = ({ lib, holdfast }: Context) => lib.config<number>(holdfast, 'it');
const ROLLOUT = { steps: [{ percent: 0, forMs: 3_600_000 }] };

/** Returns a document with two versions, of which this process remembers nothing. */
const published = (rollout?: typeof ROLLOUT) => async (context: Context) => {
  await config(context.other).publish(1);
  await config(context.other).publish(2, { rollout });
  return config(context);
};
const versions = published();
const rolling = published(ROLLOUT);

/** Of the rollbacks that start from the same version, one wins. */
function ignoreConflict(error: unknown): void {
  if (!isHoldfastError(error, 'config-conflict')) throw error;
}

const CONFIGURATION: Subjects = {
  'Config.ready': on(versions, (it, options) => it.ready(options), TIMED),
  'Config.get': on(versions, (it, options) => it.get(options), TIMED),
  'Config.valueFor': on(versions, (it, options) => it.valueFor('ada', options), TIMED),
  'Config.history': on(versions, (it, options) => it.history(options), TIMED),
  'Config.diff': on(versions, (it, options) => it.diff(1, 2, options), TIMED),
  'Config.readers': on(versions, (it, options) => it.readers(options), TIMED),
  'Config.publish': on(config, (it, options, number) => it.publish(number, options), TIMED),
  'Config.update': on(versions, (it, options) => it.update((old = 0) => old + 1, options), TIMED),
  'Config.delete': on(versions, (it, options) => it.delete(options), TIMED),
  'Config.rollback': on(
    versions,
    (it, options) => it.rollback({ ...options, to: 1 }).catch(ignoreConflict),
    TIMED,
  ),
  'Config.converged': on(
    versions,
    (it, options) => it.converged({ timeoutMs: 0, ...options }),
    PATIENT,
  ),
  'Config.watch': on(config, (it, options) => until(it.watch(options), (event) => event.version), {
    takes: SIGNAL,
    supply: (c) => config(c).publish(1),
    awaitsTable: 'always',
    isLongRunning: true,
  }),
  'RolloutControl.status': on(rolling, (it, options) => it.rollout.status(options), TIMED),
  'RolloutControl.pause': on(rolling, (it, options) => it.rollout.pause(options), TIMED),
  'RolloutControl.resume': on(rolling, (it, options) => it.rollout.resume(options), TIMED),
  'RolloutControl.abort': on(rolling, (it, options) => it.rollout.abort(options), TIMED),
  'RolloutControl.finish': on(rolling, (it, options) => it.rollout.finish(options), TIMED),
};

const group = ({ lib, holdfast }: Context) => lib.group(holdfast, 'it');
const member = (context: Context) => group(context).join();

const hasMember = ({ view }: GroupEvent) => view.members.length > 0;

const GROUPS: Subjects = {
  'Group.join': on(group, (it, options) => it.join(options), PATIENT),
  'Group.view': on(group, (it, options) => it.view(options), TIMED),
  'Group.follow': on(group, (it, options) => it.follow(options), PATIENT),
  'Group.watch': on(group, (it, options) => until(it.watch(options), hasMember), {
    takes: SIGNAL,
    supply: member,
    awaitsTable: 'always',
    isLongRunning: true,
  }),
  'Group.atLeast': on(group, (it, options) => it.atLeast(1, options), {
    takes: BOTH,
    supply: member,
    awaitsTable: 'always',
  }),
  'Membership.update': on(member, (it, options, n) => it.update({ weight: 2 + n }, options), TIMED),
  'Membership.drain': onEach(member, (it) => it.drain(100), QUIET),
  'Membership.leave': onEach(member, (it) => it.leave(), QUIET),
};

const transactions = ({ lib, holdfast }: Context) => lib.transactions(holdfast, { tables: TABLES });
const KEY = { id: 'a' };

/** A step of a transaction. Its options are those of `transact`. */
function step(body: (tx: Transaction, context: Context, number: number) => Promise<unknown>) {
  return direct((c, _, number) => transactions(c).transact((tx) => body(tx, c, number)));
}

async function increment(tx: Transaction): Promise<void> {
  const item = await tx.get<{ count: number }>('items', KEY);
  tx.put('items', { ...KEY, count: (item?.count ?? 0) + 1 });
}

const TRANSACTIONS: Subjects = {
  'Transactions.transact': on(
    transactions,
    (it, options) => it.transact(increment, options),
    SETTLING,
  ),
  'Transactions.transactAllSettled': on(
    transactions,
    (it, options, number) =>
      it.transactAllSettled([1, 2], increment, {
        ...options,
        key: (input) => `${number}/${input}`,
      }),
    SETTLING,
  ),
  'Transactions.read': on(transactions, (it, options) => it.read([['items', KEY]], options), TIMED),
  'Transactions.outcome': on(transactions, (it, options) => it.outcome('key', options), TIMED),
  'Transaction.get': step((tx) => tx.get('items', KEY)),
  'Transaction.getAll': step((tx) => tx.getAll([['items', KEY]])),
  'Transaction.insert': step((tx, _, number) => tx.insert('items', { id: `${number}` })),
  'Transaction.check': step((tx) => tx.check('items', KEY, (item) => item === undefined)),
  'Transaction.next': step((tx, c) => tx.next(sequence(c))),
  'Transaction.claim': step((tx, c) => tx.claim(names(c), 'ada', OWNER)),
  'Transaction.releaseName': step((tx, c) => tx.releaseName(names(c), 'ada', OWNER)),
  'Transaction.publish': step((tx, c, number) => tx.publish(config(c), number)),
};

const RATE = { limit: 1_000, perMs: 1_000 };
const limiter = ({ lib, holdfast }: Context) => lib.rateLimit(holdfast, 'it', RATE);
/** A refund to a full bucket would write nothing. */
async function usedLimiter({ lib, holdfast }: Context) {
  const used = lib.rateLimit(holdfast, 'it', { limit: 100_000, perMs: 86_400_000 });
  await used.tryTake('a', { units: 10_000 });
  return used;
}
const quota = ({ lib, holdfast }: Context) =>
  lib.quota(holdfast, 'it', { ...RATE, concurrency: 1 });
const HOURLY = '0 * * * *';

/** A due time that the history lacks. */
const PAST_HOUR = Date.parse('2020-01-01T00:00Z');

async function control(context: Context) {
  const { lib, holdfast } = context.other;
  const running = lib.schedule(holdfast, 'it', HOURLY, () => {});
  await context.sleep(1_000);
  await running.stop();
  return lib.scheduleControl(context.holdfast, 'it');
}

async function finished({ lib, holdfast, other }: Context) {
  await other.lib.once(other.holdfast, 'it', () => 1);
  return lib.onceControl(holdfast, 'it');
}

const CANCELLATION = {
  result: 'cancelled',
  isCompleted: () => false,
  undo: () => {},
  undoAfterMs: 0,
  force: true,
};

/** Starts a call whose callback goes on until the returned function is called. */
function busy(call: (context: Context, work: () => Promise<void>) => Promise<unknown>) {
  return (context: Context) =>
    new Promise<() => void>((started, failed) => {
      call(context, () => new Promise((finish) => started(finish))).catch(failed);
    });
}

const JOBS: Subjects = {
  once: direct((c, options) => c.lib.once(c.holdfast, 'it', c.work, options), {
    takes: BOTH,
    occupy: busy(({ lib, holdfast }, work) => lib.once(holdfast, 'it', work)),
  }),
  'OnceControl.status': on(finished, (it, options) => it.status(options), { takes: BOTH }),
  'OnceControl.forget': on(finished, (it, options) => it.forget(options), { takes: BOTH }),
  'OnceControl.cancel': direct(
    (c, options) => c.lib.onceControl(c.holdfast, 'it').cancel({ ...CANCELLATION, ...options }),
    { takes: BOTH, occupy: busy(({ lib, holdfast }, work) => lib.once(holdfast, 'it', work)) },
  ),
  'runCoordinator.shouldRun': direct((c) => c.lib.runCoordinator(c.holdfast).shouldRun('it')),
  'ScheduleControl.history': on(control, (it, options) => it.history(options), TIMED),
  'ScheduleControl.status': on(control, (it, options) => it.status(options), TIMED),
  'ScheduleControl.pause': on(control, (it, options) => it.pause(options), TIMED),
  'ScheduleControl.resume': on(control, (it, options) => it.resume(options), TIMED),
  'ScheduleControl.runNow': on(control, (it, options) => it.runNow(options), TIMED),
  'ScheduleControl.retry': on(
    control,
    (it, options) => it.retry(PAST_HOUR, { ...options, force: true }),
    TIMED,
  ),
  'ScheduleControl.delete': on(control, (it, options) => it.delete(options), TIMED),
  'RunningSchedule.stop': onEach(
    async ({ lib, holdfast }, number) => lib.schedule(holdfast, `${number}`, HOURLY, () => {}),
    (it) => it.stop(),
    { ...QUIET, needsService: true },
  ),
  'RateLimit.tryTake': on(limiter, (it, options) => it.tryTake('a', options), TIMED),
  'RateLimit.peek': on(limiter, (it, options) => it.peek('a', options), TIMED),
  'RateLimit.reset': on(limiter, (it, options) => it.reset('a', options), TIMED),
  'RateLimit.refund': on(usedLimiter, (it, options) => it.refund('a', options), TIMED),
  'RateLimit.pause': on(limiter, (it, options) => it.pause('a', 9, options), TIMED),
  'RateLimit.take': on(limiter, (it, options) => it.take('a', options), TIMED),
  'Quota.use': {
    open: (context) => {
      const opened = quota(context);
      return (options) => opened.use(1, context.work, options);
    },
    takes: BOTH,
    needsService: true,
    occupy: busy((context, work) => quota(context).use(1, work)),
  },
  partitions: direct(
    async (c, { signal }, number) => {
      // Ends as soon as it has a partition.
      const done = new AbortController();
      const options = { count: 1, signal: AbortSignal.any([done.signal, signal ?? done.signal]) };
      const work = async () => done.abort(c.work());
      await c.lib.partitions(c.holdfast, `it-${number}`, work, options);
      return done.signal.aborted;
    },
    { takes: SIGNAL, isLongRunning: true, ending: 'releases' },
  ),
};

/** The calls of the matrix, by the names that `publishedCalls()` gives them. */
export const SUBJECTS: Subjects = {
  ...LOCKS,
  ...CLAIMS,
  ...ELECTIONS,
  ...MEETINGS,
  ...NAMING,
  ...CONFIGURATION,
  ...GROUPS,
  ...TRANSACTIONS,
  ...JOBS,
};

/** The calls of the matrix that don't take both `timeoutMs` and `signal`, with the reason. */
export const WITHOUT_LIMITS: Readonly<Record<string, RegExp>> = {
  'gives something back':
    /\.(resign|downgrade|drain|stop)$|^(Hold|LocksHold|Leadership)\.release$|^Membership\.leave$/,
  'goes on until its signal aborts': /\.(watch|observe)$|^partitions$/,
  'has those of its transaction': /^Transaction\./,
  'has the signature that node-cron calls': /^runCoordinator\./,
};

/** What goes on in the background. Each returns a test of whether it still does its work. */
export const BACKGROUND: Readonly<Record<string, Open<Promise<() => Promise<boolean>>>>> = {
  join: async (context) => {
    await member(context);
    return async () => (await group(context.other).view()).members.length === 1;
  },
  follow: async (context) => {
    const followed = group(context);
    await followed.follow();
    const balancer = followed.balancer();
    return async () => {
      await member(context.other);
      await context.sleep(5_000);
      return balancer.owner('key') !== undefined;
    };
  },
  ids: async (context) => {
    const opened = await readyIds(context);
    return async () => opened.next() > 0n;
  },
  schedule: async ({ lib, holdfast, sleep }) => {
    let runs = 0;
    lib.schedule(holdfast, 'it', '* * * * *', () => void runs++, { onError: () => {} });
    await sleep(1_000);
    return async () => {
      const before = runs;
      await sleep(61_000);
      return runs > before;
    };
  },
};

/** Stores a value, and returns what another process finds. */
export const STORES: Readonly<
  Record<string, (context: Context, value: never) => Promise<unknown>>
> = {
  'a leader': async (c, value) => {
    await election(c).campaign(value);
    return (await election(c.other).leader())?.value;
  },
  'a document': async (c, value) => {
    await config(c).publish(value);
    return (await config(c.other).get()).value;
  },
  'a member': async (c, value) => {
    await group(c).join({ meta: { value } });
    return (await group(c.other).view()).members[0]?.meta.value;
  },
  'a name': async (c, meta) => {
    await names(c).claim('ada', { ...OWNER, meta });
    return (await names(c.other).resolve('ada'))?.meta;
  },
  once: async ({ lib, holdfast, other }, value) => {
    await lib.once(holdfast, 'it', () => value);
    return lib.once(other.holdfast, 'it', () => 'ran again');
  },
  'an item': async (c, value) => {
    await transactions(c).transact((tx) => tx.put('items', { ...KEY, value }));
    return (await transactions(c.other).read([['items', KEY]]))[0]?.value;
  },
  'the result of a transaction': async (c, value) => {
    await transactions(c).transact((tx) => increment(tx).then(() => value), { key: 'key' });
    return (await transactions(c.other).outcome('key'))?.value;
  },
};
