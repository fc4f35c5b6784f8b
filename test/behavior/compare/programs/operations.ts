/** Programs that look at what they use, and sometimes intervene, as an operator's script does. */
import { z } from 'zod';
import type { SharedHold } from '../../../../lib/core/hold/hold.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { WaitOptions } from '../../../../lib/core/util/option-checks.ts';
import type { AcquireOptions, Holdfast } from '../../../../lib/index.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { type Arrival, type Program, program } from '../program.ts';
import { TABLES, type World } from '../world.ts';

interface Visit extends Arrival {
  readonly lib: World['lib'];
  readonly holdfast: Holdfast;
  /** True for every other arrival. */
  readonly isSecond: boolean;
  /** Puts a result into the trace, and returns it. */
  note<Result>(what: string, result: Result): Result;
  work(): Promise<void>;
}

/** A few arrivals that often overlap, and each make several calls. */
function visiting(visit: (visit: Visit, options: WaitOptions) => Promise<unknown>): Program {
  return program({
    spanMaxMs: 10_000,
    callsMax: 6,
    draw: (dice) => ({ keys: dice.logInteger(1, 2), workMs: dice.logUniform(20, 1_000) }),
    deploy: (world, { workMs }) => ({
      start:
        ({ holdfast, clock }) =>
        (arrival, { signal, timeoutMs = 10_000 }) => {
          const note: Visit['note'] = (what, result) => {
            world.trace.note(`${arrival.id} ${what}`, result);
            return result;
          };
          const isSecond = world.count('visits') % 2 === 0;
          const work = () => sleep(clock, workMs);
          const given = { ...arrival, lib: world.lib, holdfast, isSecond, note, work };
          return visit(given, { signal, timeoutMs });
        },
    }),
  });
}

/** Releases also if the work throws, because a forgotten hold would block all later arrivals. */
async function holdDuring(hold: SharedHold, { note }: Visit, work: () => Promise<unknown>) {
  note('holds', hold.token);
  await work().finally(async () => note('releases', await hold.release()));
  return hold.signal.reason;
}

const HOLDERS = {
  /** Every other leader resigns. The others hand over to the last candidate, who may be missing. */
  transferTo: visiting(async (visit, options) => {
    const { holdfast, id, isSecond, note, work } = visit;
    const election = holdfast.election('primary');
    const leadership = await election.campaign(id, options);
    return holdDuring(leadership, visit, async () => {
      await work();
      const { waiting } = note('sees', await election.explain(options));
      if (isSecond) note('resigns', await leadership.resign());
      else note('transfers', await leadership.transferTo(waiting.at(-1) ?? 'nobody', options));
    });
  }),
  /** Writers go on as readers, and readers try to become writers. */
  downgrade: visiting(async (visit, options) => {
    const { lib, holdfast, key, isSecond, note, work } = visit;
    const { read, write } = lib.readWriteLock(holdfast, key);
    if (isSecond) {
      const writer = await write.acquire(options);
      await work();
      return holdDuring(await writer.downgrade(), visit, work);
    }
    const tried = await read.tryAcquire(options);
    const reader = tried.acquired ? tried.hold : await read.acquire(options);
    return holdDuring(reader, visit, async () => {
      const writer = await reader.tryUpgrade(options);
      if (writer === undefined) note('stays a reader', key);
      else await holdDuring(writer, visit, work);
    });
  }),
  /** A semaphore grows and shrinks while it is in use. */
  resize: visiting(async (visit, options) => {
    const { lib, holdfast, key, isSecond, note, work } = visit;
    const uploads = lib.semaphore(holdfast, key, { permits: 2 });
    const tried = await uploads.tryAcquire(options);
    if (!tried.acquired) note('is refused', tried);
    const hold = tried.acquired ? tried.hold : await uploads.acquire(options);
    return holdDuring(hold, visit, async () => {
      await uploads.resize(isSecond ? 1 : 3, options).catch((error: unknown) => {
        if (!lib.isHoldfastError(error, 'permits-held')) throw error;
        note('keeps the size', error);
      });
      await work();
      note('sees', await uploads.explain(options));
    });
  }),
  /** The holds of a lock, a semaphore, and an election are ended during their work. */
  endedHolds: visiting(async (visit, options) => {
    const { lib, holdfast, id, isSecond, note, work } = visit;
    const lease: AcquireOptions = { ...options, leaseMs: 5_000 };
    const ending = { ...options, immediate: isSecond };
    const lock = holdfast.lock(id);
    const uploads = lib.semaphore(holdfast, `${id}/uploads`, { permits: 2 });
    const election = holdfast.election(`${id}/primary`);
    const holds = [
      await lock.acquire(lease),
      await uploads.acquire(lease),
      await election.campaign(id, lease),
    ];
    for (const holder of (await lock.explain(options)).holders) await lock.end(holder.id, ending);
    for (const holder of (await uploads.explain(options)).holders) {
      await uploads.end(holder.id, ending);
    }
    for (const holder of (await election.explain(options)).holders) {
      await election.end(holder.id, ending);
    }
    note('is held', await lock.isHeld(options));
    return Promise.all(holds.map((hold) => holdDuring(hold, visit, work)));
  }),
  /** Takes a slot and two locks without `using`. */
  acquireSeveral: visiting(async (visit, options) => {
    const { lib, holdfast, key, isSecond, note, work } = visit;
    const slot = await lib.slots(holdfast, 'workers', { size: 4 }).acquire(options);
    return holdDuring(slot, visit, async () => {
      const both = lib.locks(holdfast, [key, 'ledger']);
      const tried = isSecond ? await both.tryAcquire(options) : undefined;
      const hold = tried?.acquired ? tried.hold : await both.acquire(options);
      note('locks', hold.tokens);
      await work();
      note('unlocks', await hold.release());
    });
  }),
};

interface Stock {
  readonly id: string;
  readonly sold: number;
  readonly isNew?: boolean;
}

interface Order {
  readonly id: string;
  readonly sku: string;
}

const CHECKED_STOCK = z.object({ id: z.string(), left: z.number().min(0).default(3) });

const RECORDS = {
  /** An order uses each step of a transaction, and then reads what has been committed. */
  outcome: visiting(async (visit, options) => {
    const { lib, holdfast, id, key, isSecond, note } = visit;
    const shop = lib.transactions(holdfast, { tables: TABLES });
    const carts = lib.names(holdfast, 'carts');
    const [order, stock] = [{ id: `order-${id}` }, { id: key }];
    const hold = await holdfast.lock(id).acquire(options);
    const place = async (tx: Transaction) => {
      const [found] = await tx.getAll([['items', stock]]);
      await tx.check('items', { id: 'closed' }, (item) => item === undefined);
      const number = await tx.next(lib.sequence(holdfast, 'orders'));
      await tx.insert('items', { ...order, number });
      if (found === undefined) tx.put('items', { ...stock, sold: 1 });
      else tx.update('items', stock, { add: { sold: 1 } });
      tx.delete('items', { id: `draft-${id}` });
      tx.add({ Put: { TableName: 'items', Item: { id: `receipt-${id}` } } });
      if (isSecond) await tx.releaseName(carts, key, { owner: 'ada' });
      else await tx.claim(carts, key, { owner: 'ada' });
      await tx.publish(lib.config(holdfast, 'latest'), number);
      tx.release(hold);
      tx.onCommit(() => note('has committed', number));
      return number;
    };
    const placing = shop.transact(place, { ...options, key: id });
    note('places', await placing.finally(() => hold.release()));
    const keys = [order, stock].map((each) => ['items', each] as const);
    return [await shop.outcome(id, options), await shop.read(keys, options)];
  }),
  /** An order uses each step of a typed table. Every other order is then placed again, in vain. */
  typedTable: visiting(async (visit, options) => {
    const { lib, holdfast, id, key, isSecond, note } = visit;
    const stock = lib.typedTable<Stock>('items').keyedBy('id');
    const orders = lib.typedTable<Order>(stock.name).keyedBy('id');
    const shop = lib.transactions(holdfast, { tables: stock.definition });
    const [order, draft] = [{ id: `order-${id}` }, { id: `draft-${id}` }];
    const place = async (tx: Transaction) => {
      const found = note('finds', await stock.get(tx, { id: key }));
      await orders.check(tx, { id: 'closed' }, (item) => item === undefined);
      await orders.insert(tx, { ...order, sku: key });
      if (found === undefined) stock.put(tx, { id: key, sold: 1, isNew: true });
      else stock.update(tx, { id: key }, { add: { sold: 1 }, remove: ['isNew'] });
      orders.delete(tx, draft);
    };
    note('places', await shop.transact(place, options));
    note('lists', await shop.transact((tx) => orders.getAll(tx, [order, draft]), options));
    return isSecond ? shop.transact(place, options) : undefined;
  }),
  /** Sales count down from a schema's default, until the schema refuses them. */
  checkedTable: visiting(async ({ lib, holdfast, key, isSecond, note }, options) => {
    const stock = lib.typedTable('items', { schema: CHECKED_STOCK }).keyedBy('id');
    const shop = lib.transactions(holdfast, { tables: stock.definition });
    const sell = async (tx: Transaction) => {
      if (isSecond) note('finds', await stock.get(tx, { id: key }));
      stock.update(tx, { id: key }, { add: { left: -1 }, mustExist: false });
    };
    note('sells', await shop.transact(sell, options));
    return shop.transact((tx) => stock.get(tx, { id: key }), options);
  }),
  /** Writes back an item with the default of a union, and tries items that a typed table refuses. */
  schemaLimits: visiting(async ({ lib, holdfast, id, note }, options) => {
    const base = z.object({ id: z.string() });
    const pack = z.union([z.object({ size: z.number().default(6) }), z.string()]);
    const packs = lib.typedTable('items', { schema: base.extend({ pack }).strict() }).keyedBy('id');
    const tags = z.record(z.string().toLowerCase(), z.number()).default({});
    const tagged = lib.typedTable('items', { schema: base.extend({ tags }) }).keyedBy('id');
    const shop = lib.transactions(holdfast, { tables: packs.definition });
    const attempt = async (what: string, body: (tx: Transaction) => unknown) =>
      note(what, await shop.transact(body, options).catch(({ code }) => code));
    await attempt('stores', (tx) => tx.put('items', { id, pack: {} }));
    await attempt('writes back', async (tx) => {
      const item = await packs.get(tx, { id });
      if (item !== undefined) packs.put(tx, item);
      return item;
    });
    await attempt('mixes schemas', (tx) => {
      packs.update(tx, { id }, { set: { pack: 'box' } });
      tagged.update(tx, { id }, { remove: ['tags'] });
    });
    await attempt('renames', (tx) => tagged.put(tx, { id, tags: { Tea: 1 } }));
    await attempt('overfills', (tx) => tagged.put(tx, { id, tags: { ['X'.repeat(500_000)]: 1 } }));
  }),
  /** An import takes its numbers at once, and keeps a name while it runs. */
  importing: visiting(async ({ lib, holdfast, id, key, isSecond, note, work }, options) => {
    const imports = lib.names(holdfast, 'imports');
    const invoices = lib.sequence(holdfast, 'invoices');
    if (isSecond) note('advances', await invoices.advanceTo(1_000, options));
    note('takes', await invoices.take(5, options));
    if (note('resolves', await imports.resolve(key, options)) !== undefined) return false;
    await imports.claim(key, { ...options, owner: id });
    await work();
    return imports.release(key, { ...options, owner: id });
  }),
  /** A sign-up is repeated after its confirmation. */
  signUp: visiting(async ({ lib, holdfast, id, key, note }, options) => {
    const users = lib.names(holdfast, 'users');
    const own = { ...options, owner: id };
    const reservation = { ...own, leaseMs: 60_000 };
    note('reserves', await users.claim(key, reservation));
    note('confirms', await users.claim(key, own));
    note('reserves', await users.claim(key, reservation));
    return users.release(key, own);
  }),
  /** Servers have a name while they hold their lock. An operator ends every other lock. */
  namesUnderHolds: visiting(async (visit, options) => {
    const { lib, holdfast, id, key, isSecond, note, work } = visit;
    const hosts = lib.names(holdfast, 'hosts');
    const lock = holdfast.lock(id);
    const under = await lock.acquire({ ...options, leaseMs: 3_000 });
    const own = { ...options, owner: id };
    await holdDuring(under, visit, async () => {
      note('finds', await hosts.resolve(key, options));
      note('claims', await hosts.claim(key, { ...own, under }));
      note('keeps', await hosts.claim(key, { ...own, leaseMs: 5_000 }));
      // Often past the entry's own lease, so that others have to check its session.
      for (let step = 0; step < 12; step += 1) await work();
      if (isSecond) await lock.end((await lock.explain(options)).holders[0]?.id ?? '', options);
      note('lists', await hosts.list(options));
    });
    return hosts.resolve(key, options);
  }),
  /** Work runs again after its record has been forgotten. */
  forget: visiting(async ({ lib, holdfast, id, key, isSecond, note, work }, options) => {
    const control = lib.onceControl(holdfast, key);
    if (isSecond) note('forgets', await control.forget(options));
    note('gets', await lib.once(holdfast, key, () => work().then(() => id), options));
    return control.status({ ...options, content: true });
  }),
  /** A provider asks for a pause, which an operator lifts. */
  pausedLimit: visiting(async ({ lib, holdfast, key, isSecond, note, work }, options) => {
    const limit = lib.rateLimit(holdfast, 'api', { limit: 3, perMs: 5_000 });
    note('takes', await limit.tryTake(key, options));
    await work();
    if (isSecond) await limit.reset(key, options);
    else await limit.pause(key, 2_000, options);
    return limit.peek(key, options);
  }),
  /** Shows the running jobs, and the progress of a meeting that it takes part in. */
  progress: visiting(async ({ lib, holdfast, id, key, note }, options) => {
    const done = lib.latch(holdfast, key, { count: 4 });
    const step = lib.barrier(holdfast, `${key}/step`, { parties: 2 });
    note('lists', await lib.claims(holdfast, 'jobs', { limit: 2 }).explain(options));
    await done.countDown(id, options);
    note('sees', [await done.remaining(options), await step.waiting(options)]);
    return step.arrive({ ...options, id, timeoutMs: 3_000 });
  }),
};

export const OPERATIONS = { ...HOLDERS, ...RECORDS };
