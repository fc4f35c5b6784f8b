/** What a process that has died leaves in the table, on the names that the contract's calls use. */
import type { Context } from '../../contract/subject.ts';
import type { Trial } from '../../contract/trial.ts';

/** Its holds then rest on its session, which others must check with further requests. */
const LIFE_MS = 16_000;

const forever = () => new Promise<never>(() => {});

type Leave = (context: Pick<Context, 'lib' | 'holdfast'>) => Promise<unknown>;

const LEFTOVERS: readonly (readonly [calls: RegExp, leave: Leave])[] = [
  [
    /^(Lock|Holdable|Hold|Locks|LocksHold)\.|^(endings|exportHold|adopt|releaseExport)$/,
    ({ lib, holdfast }) =>
      Promise.all([
        holdfast.lock('it-0').acquire(),
        lib.readWriteLock(holdfast, '0').write.acquire(),
      ]),
  ],
  [/^(Read|Write)Hold\./, ({ lib, holdfast }) => lib.readWriteLock(holdfast, '0').read.acquire()],
  [/^Semaphore\./, ({ lib, holdfast }) => lib.semaphore(holdfast, 'it', { permits: 1 }).acquire()],
  [/^Slots\.keep/, ({ lib, holdfast }) => lib.slots(holdfast, 'it', { size: 1 }).acquire()],
  [/^Slots\.(?!keep)/, ({ lib, holdfast }) => lib.slots(holdfast, 'it', { size: 64 }).acquire()],
  [/^(Election|Leadership)\./, ({ holdfast }) => holdfast.election('it-0').campaign('dead')],
  [/^Ids\./, ({ lib, holdfast }) => lib.ids(holdfast, 'it-0').ready()],
  [
    /^Names\.|^Transaction\.(claim|releaseName)$/,
    async ({ lib, holdfast }) => {
      const [names, owner] = [lib.names(holdfast, 'it'), 'dead'];
      await names.claim('ada', { owner, under: await holdfast.lock('it').acquire() });
      await names.claim('0', { owner, leaseMs: 60_000 });
    },
  ],
  [
    /^Claims?\./,
    ({ lib, holdfast }) =>
      lib.claims(holdfast, 'it').tryAcquire({ owner: 'dead', leaseMs: 60_000 }),
  ],
  [
    /^(Config|Rollout\w*)\.|^Transaction\.publish$/,
    async ({ lib, holdfast }) => {
      const config = lib.config(holdfast, 'it', { report: true });
      await config.publish(7);
      await config.publish(8, { rollout: { steps: [{ percent: 1, forMs: 60_000 }] } });
      await config.ready();
    },
  ],
  [/^(Group|Membership)\./, ({ lib, holdfast }) => lib.group(holdfast, 'it').join()],
  [/^once$|^OnceControl\./, ({ lib, holdfast }) => lib.once(holdfast, 'it', forever)],
  [
    /^Quota\./,
    ({ lib, holdfast }) =>
      lib.quota(holdfast, 'it', { limit: 1_000, perMs: 1_000, concurrency: 1 }).use(1, forever),
  ],
  [/^partitions$/, ({ lib, holdfast }) => lib.partitions(holdfast, 'it-0', forever, { count: 1 })],
];

/** Returns undefined for a call to which the death of a process makes no difference. */
export function leftoversFor(call: string): Leave | undefined {
  return LEFTOVERS.find(([calls]) => calls.test(call))?.[1];
}

export async function liveAndDie({ stage, context }: Trial, leave: Leave): Promise<void> {
  const dead = stage.process('dead');
  const life = context.sleep(LIFE_MS);
  // Waits for all of the life, unless the work fails.
  await Promise.race([life, leave({ lib: context.lib, holdfast: dead.holdfast }).then(forever)]);
  dead.die();
}
