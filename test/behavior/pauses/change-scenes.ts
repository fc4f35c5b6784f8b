/** Each kind of hold, with each call that changes its entry. */

import type { Resource } from '../../../lib/core/request/client.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Leadership } from '../../../lib/election/leadership.ts';
import type { Hold, Holdfast, SharedHold } from '../../../lib/index.ts';
import type { Exported } from '../../../lib/locks/exports/exported.ts';
import type { ReadHold, WriteHold } from '../../../lib/locks/read-write-lock.ts';
import { endHold, inspectResource } from '../../../tools/admin/inspect.ts';
import { durably } from './durably.ts';
import { failsWith } from './hold-scenes.ts';
import type { Cast } from './sweep.ts';

/** What a holder has. */
export interface Held {
  readonly resource: Resource;
  /** Absent for a durable block, under which no name can be claimed. */
  readonly under?: SharedHold;
  readonly guard: ReturnType<Hold['guard']>;
  readonly leaseMs: number;
  readonly exported?: Exported;
  /** Makes a rival's try, and tells if that was refused. */
  readonly isTaken: () => Promise<boolean>;
  /** Time from which the holder knows that it has nothing any more. */
  toldMs(): number | undefined;
  /** Goes on with the hold that a conversion has returned. */
  follow?(next: SharedHold): void;
}

interface Actor extends Cast {
  readonly holdfast: Holdfast;
  readonly signal: AbortSignal;
}

interface Change {
  readonly by: 'holder' | 'operator';
  readonly change: (held: Held, actor: Actor) => Promise<unknown>;
  /** True if it frees the hold without waiting for the holder. */
  readonly isImmediate?: boolean;
}

export interface ChangeScene extends Change {
  readonly hold: (cast: Cast, leaseMs: number) => Promise<Held>;
  /** True if each request of the change is to meet each fault, a cancellation, and an outage. */
  readonly isTroubled: boolean;
}

type Open<Target> = (holdfast: Holdfast, cast: Cast) => Target;
type Try = Open<Promise<boolean>>;
type Tryable = { tryAcquire(): Promise<{ acquired: boolean }> };

function kind(
  acquire: (holdfast: Holdfast, cast: Cast, lease: { leaseMs: number }) => Promise<SharedHold>,
  isTaken: Try,
): ChangeScene['hold'] {
  return async (cast, leaseMs) => {
    const under = await acquire(cast.holder.holdfast, cast, { leaseMs });
    let toldMs: number | undefined;
    const follow = ({ signal }: SharedHold) => {
      const tell = () => {
        toldMs = cast.stage.clock.monotonicMs();
      };
      toldMs = undefined;
      if (signal.aborted) tell();
      else signal.addEventListener('abort', tell);
    };
    follow(under);
    return {
      resource: under.grant.row.resource,
      under,
      guard: under.guard(),
      leaseMs,
      isTaken: () => isTaken(cast.caller.holdfast, cast),
      toldMs: () => toldMs,
      follow,
    };
  };
}

const refused =
  (open: Open<Tryable>): Try =>
  async (own, cast) =>
    !(await open(own, cast).tryAcquire()).acquired;

const lock = (own: Holdfast) => own.lock('it');
const pool = (own: Holdfast, { lib }: Cast) => lib.semaphore(own, 'it', { permits: 1 });
const slots = (own: Holdfast, { lib }: Cast) => lib.slots(own, 'it', { size: 1 });
const sides = (own: Holdfast, { lib }: Cast) => lib.readWriteLock(own, 'it');
const noWriting = refused((own, cast) => sides(own, cast).write);
const noBlock: Try = (own, cast) =>
  failsWith(
    'acquire-timeout',
    durably(cast, lock(own), () => {}, { timeoutMs: 0 }),
  );

function adopted(repeatable: boolean): ChangeScene['hold'] {
  return async (cast, leaseMs) => {
    const { lib, holder } = cast;
    const exported = await lib.exportHold(await lock(holder.holdfast).acquire(), { leaseMs });
    const adopt = kind((own) => lib.adopt(own, exported, { leaseMs, repeatable }), refused(lock));
    return { ...(await adopt(cast, leaseMs)), exported };
  };
}

/** A block has no signal, and relies on its lock until its lease ends. Only an immediate end works. */
const block: ChangeScene['hold'] = (cast, leaseMs) =>
  new Promise((started, failed) => {
    const { clock } = cast.stage;
    const body: Parameters<typeof durably>[2] = (hold) => {
      const endMs = clock.monotonicMs() + hold.expiresAt - clock.wallMs();
      started({
        resource: { kind: 'lock', name: 'it' },
        guard: hold.guard(),
        leaseMs,
        isTaken: () => refused(lock)(cast.caller.holdfast, cast),
        toldMs: () => (clock.monotonicMs() < endMs ? undefined : endMs),
      });
      return new Promise(() => {});
    };
    durably(cast, lock(cast.holder.holdfast), body, { leaseMs }).catch(failed);
  });

/** An operator ends a grant whose response is lost, so its tombstone has the id of the next one. */
const besideTombstone = kind(async (own, cast, lease) => {
  const { stage, holder, caller } = cast;
  await sides(own, cast).read.using(() => {});
  holder.network.onNextWrite({ kind: 'lose-answer' });
  const acquiring = sides(own, cast).read.acquire(lease);
  await sleep(stage.clock, 300);
  const resource = { kind: 'read-write-lock', name: 'it' } as const;
  const [unseen] = (await inspectResource(caller.holdfast, resource))?.holders ?? [];
  await endHold(caller.holdfast, resource, unseen?.id ?? '');
  const under = await acquiring;
  if (under.grant.id !== unseen?.id) throw new Error('the second grant has another id');
  return under;
}, noWriting);

const KINDS = {
  'a lock': kind((own, _, lease) => lock(own).acquire(lease), refused(lock)),
  'a lock that a durable block wants': kind((own, _, lease) => lock(own).acquire(lease), noBlock),
  'a permit': kind((own, cast, lease) => pool(own, cast).acquire(lease), refused(pool)),
  'a slot': kind(
    (own, cast, lease) => slots(own, cast).acquire(lease),
    (own, cast) => failsWith('slots-full', slots(own, cast).acquire()),
  ),
  'a leader': kind(
    (own, _, lease) => own.election('it').campaign('first', lease),
    (own) => failsWith('acquire-timeout', own.election('it').campaign('rival', { timeoutMs: 0 })),
  ),
  'a reader': kind((own, cast, lease) => sides(own, cast).read.acquire(lease), noWriting),
  'a reader beside its own tombstone': besideTombstone,
  'a writer': kind((own, cast, lease) => sides(own, cast).write.acquire(lease), noWriting),
  'an adopter': adopted(false),
  'a repeatable adopter': adopted(true),
  'a durable block': block,
};

function end(immediate: boolean): Change['change'] {
  return async ({ resource }, { holdfast, signal }) => {
    const [holder] = (await inspectResource(holdfast, resource))?.holders ?? [];
    await endHold(holdfast, resource, holder?.id ?? '', { immediate, signal });
  };
}

async function upgrade({ under, follow }: Held, { signal }: Actor) {
  const writing = await (under as ReadHold).tryUpgrade({ signal });
  if (writing !== undefined) follow?.(writing);
  return writing;
}

async function downgrade({ under, follow }: Held) {
  follow?.(await (under as WriteHold).downgrade());
}

const CHANGES = {
  'a gentle end': { by: 'operator', change: end(false) },
  'an immediate end': { by: 'operator', change: end(true), isImmediate: true },
  'a gentle end while it is cut off': {
    by: 'operator',
    change(held, actor) {
      actor.holder.network.isolate();
      return end(false)(held, actor);
    },
  },
  'a gentle end without the tools': {
    by: 'operator',
    change: ({ under }, { holdfast, signal }) =>
      lock(holdfast).end((under as Hold).grant.id, { signal }),
  },
  'an upgrade': { by: 'holder', change: upgrade },
  'a downgrade': { by: 'holder', change: downgrade },
  'an upgrade and a gentle end': {
    by: 'operator',
    change: (held, actor) => upgrade(held, actor).then(() => end(false)(held, actor)),
  },
  'an upgrade and a downgrade': {
    by: 'holder',
    async change(held, actor) {
      const under = await upgrade(held, actor);
      if (under !== undefined) await downgrade({ ...held, under });
    },
  },
  'an export': {
    by: 'holder',
    change: ({ under, leaseMs }, { lib, signal }) =>
      lib.exportHold(under as Hold, { leaseMs, signal }),
  },
  'a release': { by: 'holder', change: ({ under }) => (under as Hold).release() },
  'a new value': {
    by: 'holder',
    change: ({ under }, { signal }) => (under as Leadership).proclaim('second', { signal }),
  },
  'a resize': { by: 'operator', change: (_, actor) => pool(actor.holdfast, actor).resize(1) },
  'a release of its export': {
    by: 'operator',
    change: ({ exported }, { lib, holdfast }) =>
      failsWith('export-busy', lib.releaseExport(holdfast, exported as Exported)),
  },
  'another adoption': {
    by: 'operator',
    change: ({ exported }, { lib, holdfast }) =>
      lib.adopt(holdfast, exported as Exported).catch(({ code }) => {
        if (code !== 'export-busy' && code !== 'export-stale') throw new Error(code);
      }),
  },
} satisfies Record<string, Change>;

type Pair = readonly [keyof typeof KINDS, keyof typeof CHANGES];

const ENDS = ['a gentle end', 'an immediate end', 'a gentle end while it is cut off'] as const;

const PLAIN: readonly Pair[] = [
  ...(Object.keys(KINDS) as Pair[0][]).flatMap((name) =>
    (name === 'a durable block' ? (['an immediate end'] as const) : ENDS).map(
      (each): Pair => [name, each],
    ),
  ),
  ['a reader', 'an upgrade and a gentle end'],
  ['a permit', 'a resize'],
  ['a slot', 'an export'],
  ['an adopter', 'an export'],
  ['an adopter', 'a release of its export'],
  ['an adopter', 'another adoption'],
  ['a repeatable adopter', 'a release'],
  ['a repeatable adopter', 'an export'],
  ['a repeatable adopter', 'a release of its export'],
  ['a repeatable adopter', 'another adoption'],
];

const TROUBLED: readonly Pair[] = [
  ['a lock', 'a gentle end without the tools'],
  ['a lock', 'an export'],
  ['a reader', 'an upgrade'],
  ['a reader', 'an upgrade and a downgrade'],
  ['a writer', 'a downgrade'],
  ['a leader', 'a new value'],
];

function scenesOf(pairs: readonly Pair[], isTroubled: boolean) {
  return pairs.map(([name, change]): [string, ChangeScene] => [
    `${name}, ${change}`,
    {
      hold: KINDS[name],
      ...CHANGES[change],
      isTroubled,
    },
  ]);
}

export const CHANGE_SCENES = Object.fromEntries([
  ...scenesOf(PLAIN, false),
  ...scenesOf(TROUBLED, true),
]);
