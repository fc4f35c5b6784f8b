/** The calls that judge a holder or a waiter in the row of a hold. */

import type { Hold, Holdfast } from '../../../lib/index.ts';
import { endHold, inspectParts, inspectResource } from '../../../tools/admin/inspect.ts';
import { inspectName } from '../../../tools/admin/names.ts';
import type { HeldResource } from '../../../tools/admin/scan/overview.ts';
import { durably } from './durably.ts';
import type { Cast, Scene } from './sweep.ts';

type Act<Result> = (holdfast: Holdfast, cast: Cast) => Promise<Result>;

/** True if `work` fails with this code. */
export function failsWith(code: string, work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => false,
    (error) => error.code === code || Promise.reject(error),
  );
}

/** A young hold rests on the lease in its entry, and an old one on its session. */
function atBothAges<Held>(
  name: string,
  hold: Act<Held>,
  isAlive: (holdfast: Holdfast, cast: Cast, held: Held) => Promise<boolean>,
): Record<string, Scene> {
  const at = (ageMs: number): Scene => ({
    goneAfterMs: 20_000,
    async prepare(cast) {
      const held = await cast.stage.run(hold(cast.holder.holdfast, cast));
      await cast.stage.advance(ageMs);
      return () => isAlive(cast.caller.holdfast, cast, held);
    },
  });
  return { [`${name}, young`]: at(0), [`${name}, old`]: at(33_000) };
}

const lock: Act<Hold> = (holdfast) => holdfast.lock('it').acquire();
const lead: Act<Hold> = (holdfast) => holdfast.election('it').campaign('address');
const pool = (holdfast: Holdfast, { lib }: Cast) => lib.semaphore(holdfast, 'it', { permits: 2 });
const slots = (holdfast: Holdfast, { lib }: Cast) => lib.slots(holdfast, 'it', { size: 1 });
const shards = (holdfast: Holdfast, { lib }: Cast) =>
  lib.semaphore(holdfast, 'it', { permits: 6, shards: 6 });
const sides = (holdfast: Holdfast, { lib }: Cast) => lib.readWriteLock(holdfast, 'it');
const allShards: Act<unknown> = async (holdfast, cast) => {
  for (let count = 0; count < 6; count += 1) await shards(holdfast, cast).acquire();
};
const hosts = (holdfast: Holdfast, { lib }: Cast) => lib.names(holdfast, 'hosts');
const name: Act<unknown> = async (holdfast, cast) =>
  hosts(holdfast, cast).claim('db', { owner: 'holder', under: await lock(holdfast, cast) });
const job: Act<void> = (holdfast, { lib }) =>
  new Promise((started) => void lib.once(holdfast, 'it', () => new Promise(() => started())));
const borrow = async (holdfast: Holdfast, cast: Cast) => {
  const exported = await cast.lib.exportHold(await lock(holdfast, cast), { leaseMs: 600_000 });
  await cast.lib.adopt(holdfast, exported, { repeatable: true });
  return exported;
};

/** The tools show an end, which the operator compares with the time at which they asked. */
async function showsHolder({ stage }: Cast, view: Promise<HeldResource | undefined>) {
  const askedAt = stage.clock.wallMs();
  return (await view)?.holders.some(({ endsAt }) => endsAt > askedAt) === true;
}

/** The calls that look a name up or want it, while `hold` keeps the name. */
export function nameScenes(title: string, hold: Act<unknown>): Record<string, Scene> {
  const claim = { owner: 'caller' };
  return {
    ...atBothAges(`names.claim ${title}`, hold, (own, cast) =>
      failsWith('name-taken', hosts(own, cast).claim('db', claim)),
    ),
    ...atBothAges(`tx.claim ${title}`, hold, (own, cast) =>
      failsWith(
        'name-taken',
        cast.lib
          .transactions(own, { tables: {} })
          .transact((tx) => tx.claim(hosts(own, cast), 'db', claim), { timeoutMs: 120_000 }),
      ),
    ),
    ...atBothAges(
      `resolve ${title}`,
      hold,
      async (own, cast) => (await hosts(own, cast).resolve('db')) !== undefined,
    ),
    ...atBothAges(
      `list ${title}`,
      hold,
      async (own, cast) => (await hosts(own, cast).list()).length > 0,
    ),
    ...atBothAges(
      `a name in the tools ${title}`,
      hold,
      async (own) => (await inspectName(own, { scope: 'hosts', name: 'db' })) !== undefined,
    ),
  };
}

/** The holder waits behind the caller, whose own lease outlasts the pause. */
function waiting(
  isListed: (cast: Cast, office: Awaited<ReturnType<typeof leadLong>>) => Promise<boolean>,
): Scene {
  return {
    goneAfterMs: 60_000,
    async prepare(cast) {
      const office = await cast.stage.run(leadLong(cast));
      void cast.holder.holdfast.election('it').campaign('standby');
      await cast.stage.advance(15_000);
      return () => isListed(cast, office);
    },
  };
}

function leadLong({ caller }: Cast) {
  return caller.holdfast.election('it').campaign('address', { leaseMs: 600_000 });
}

export const HOLD_SCENES: Record<string, Scene> = {
  ...atBothAges('isHeld', lock, (own) => own.lock('it').isHeld()),
  ...atBothAges('tryAcquire', lock, async (own) => !(await own.lock('it').tryAcquire()).acquired),
  ...atBothAges(
    'several locks',
    lock,
    async (own, { lib }) => !(await lib.locks(own, ['it', 'other']).tryAcquire()).acquired,
  ),
  ...atBothAges(
    'a try for writing',
    (own, cast) => sides(own, cast).read.acquire(),
    async (own, cast) => !(await sides(own, cast).write.tryAcquire()).acquired,
  ),
  ...atBothAges(
    'a try of a semaphore',
    (own, cast) => pool(own, cast).acquire({ permits: 2 }),
    async (own, cast) => !(await pool(own, cast).tryAcquire()).acquired,
  ),
  ...atBothAges(
    'a try of shards',
    allShards,
    async (own, cast) => !(await shards(own, cast).tryAcquire()).acquired,
  ),
  ...atBothAges('a holder in the tools', lock, (own, cast) =>
    showsHolder(cast, inspectResource(own, { kind: 'lock', name: 'it' })),
  ),
  ...atBothAges('shards in the tools', allShards, (own, cast) =>
    showsHolder(cast, inspectResource(own, { kind: 'semaphore', name: 'it' })),
  ),
  ...atBothAges(
    'a slot in the tools',
    (own, cast) => slots(own, cast).acquire(),
    (own, cast) =>
      showsHolder(
        cast,
        inspectParts(own, { kind: 'slots', name: 'it' }).then(([first]) => first),
      ),
  ),
  ...atBothAges('end in the tools', lock, async (own, { stage }, hold) => {
    await endHold(own, { kind: 'lock', name: 'it' }, hold.grant.id);
    // The removal of a dead holder leaves a record too, with another cause.
    return stage.table.snapshot().some(({ cause }) => cause === 'ended-by-force');
  }),
  ...atBothAges('end', lock, async (own, { caller }, hold) => {
    await own.lock('it').end(hold.grant.id);
    return caller.count('ending') > 0;
  }),
  ...atBothAges('leader', lead, async (own) => (await own.election('it').leader()) !== undefined),
  ...atBothAges(
    'observe',
    lead,
    async (own) =>
      (await own.election('it').observe()[Symbol.asyncIterator]().next()).value !== undefined,
  ),
  ...atBothAges(
    'slots.acquire',
    (own, cast) => slots(own, cast).acquire(),
    (own, cast) => failsWith('slots-full', slots(own, cast).acquire()),
  ),
  ...atBothAges(
    'slots.acquire among several',
    async (own, { lib }) => {
      for (const _ of [1, 2, 3]) await lib.slots(own, 'it', { size: 3 }).acquire();
    },
    (own, { lib }) => failsWith('slots-full', lib.slots(own, 'it', { size: 3 }).acquire()),
  ),
  ...atBothAges(
    'resize',
    (own, cast) => pool(own, cast).acquire({ permits: 2 }),
    (own, cast) => failsWith('permits-held', pool(own, cast).resize(1)),
  ),
  ...atBothAges('adopt', borrow, (own, { lib }, exported) =>
    failsWith('export-busy', lib.adopt(own, exported, { leaseMs: 600_000 })),
  ),
  ...atBothAges('releaseExport', borrow, (own, { lib }, exported) =>
    failsWith('export-busy', lib.releaseExport(own, exported)),
  ),
  ...atBothAges(
    'status of once',
    job,
    async (own, { lib }) => (await lib.onceControl(own, 'it').status())?.state === 'running',
  ),
  ...nameScenes('under a lock', name),
  'names.claim, while it checks the session of another holder': {
    goneAfterMs: 20_000,
    async prepare(cast) {
      const { stage, holder, caller } = cast;
      await stage.run(pool(stage.process('older').holdfast, cast).acquire());
      await stage.advance(33_000);
      const under = (await stage.run(pool(holder.holdfast, cast).acquire())) as Hold;
      await stage.run(hosts(holder.holdfast, cast).claim('db', { owner: 'holder', under }));
      return () =>
        failsWith('name-taken', hosts(caller.holdfast, cast).claim('db', { owner: 'caller' }));
    },
  },
  tryUpgrade: {
    goneAfterMs: 20_000,
    async prepare({ lib, stage, holder, caller }) {
      const own = await stage.run(
        lib.readWriteLock(caller.holdfast, 'it').read.acquire({ leaseMs: 600_000 }),
      );
      await stage.run(lib.readWriteLock(holder.holdfast, 'it').read.acquire());
      return async () => (await own.tryUpgrade()) === undefined;
    },
  },
  'tryUpgrade beside an old reader': {
    goneAfterMs: 20_000,
    async prepare(cast) {
      const { stage, holder, caller } = cast;
      const own = await stage.run(sides(caller.holdfast, cast).read.acquire({ leaseMs: 600_000 }));
      await stage.run(sides(holder.holdfast, cast).read.acquire());
      await stage.advance(33_000);
      return async () => (await own.tryUpgrade()) === undefined;
    },
  },
  'waiters of explain': waiting(
    async ({ caller }) => (await caller.holdfast.election('it').explain()).waiting.length > 0,
  ),
  'waiters in the tools': waiting(async ({ caller }) => {
    const view = await inspectResource(caller.holdfast, { kind: 'election', name: 'it' });
    return view?.waiting.length === 1;
  }),
  'waiters of a refusal': {
    goneAfterMs: 60_000,
    async prepare({ stage, holder, caller }) {
      await stage.run(stage.process('first').holdfast.lock('it').acquire({ leaseMs: 600_000 }));
      void holder.holdfast.lock('it').acquire({ timeoutMs: 600_000 });
      await stage.advance(15_000);
      return async () => {
        const result = await caller.holdfast.lock('it').tryAcquire();
        return !result.acquired && result.waiting.length > 0;
      };
    },
  },
  transferTo: waiting(
    async (_, office) => (await office.transferTo('holder')).outcome !== 'not-a-candidate',
  ),
};

/** A pause outlasts the lease or the timeout of these calls, so they meet only mishaps. */
export const BRIEF_SCENES: Record<string, Scene> = {
  ...atBothAges('a durable block', lock, (own, cast) =>
    failsWith(
      'acquire-timeout',
      durably(cast, own.lock('it'), () => {}, { timeoutMs: 0 }),
    ),
  ),
  ...atBothAges('a durable block on shards', allShards, (own, cast) =>
    failsWith(
      'acquire-timeout',
      durably(cast, shards(own, cast), () => {}, { timeoutMs: 0 }),
    ),
  ),
  ...atBothAges('once', job, (own, { lib }) =>
    failsWith(
      'acquire-timeout',
      lib.once(own, 'it', () => {}, { timeoutMs: 5_000 }),
    ),
  ),
};
