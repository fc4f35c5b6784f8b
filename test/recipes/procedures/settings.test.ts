import { z } from 'zod';
import { onChanges } from '../../../functions/index.ts';
import { config } from '../../../lib/config/index.ts';
import type { Holdfast } from '../../../lib/index.ts';
import type { World } from '../world.ts';
import { procedure } from './procedure.ts';
import { Servers } from './servers.ts';

type Flags = Record<string, unknown>;

const flagsOf = (holdfast: Holdfast) => config<Flags>(holdfast, 'flags', { fallback: {} });

/** Returns an edit for `config edit`. An `undefined` removes its flag. */
const setting = (changes: Flags) => (content: string) =>
  JSON.stringify({ ...JSON.parse(content), ...changes });

/** Lets colleagues each add a flag. Returns their requests, and a check that none is lost. */
function colleagues(world: World) {
  const flags = flagsOf(world.process('admin').holdfast);
  const added: string[] = [];
  return {
    async addFlag(index: number) {
      await flags.update((all) => ({ ...all, [`flag${index}`]: true }));
      added.push(`flag${index}`);
    },
    async checkFlags() {
      const { value } = await flags.get({ maxAgeMs: 0 });
      const areKept = added.every((name) => name in value);
      world.check(areKept, "a colleague's change is lost");
      return value;
    },
  };
}

procedure(
  'retiring a flag switches nothing on',
  {
    sections: ['docs/extras/flags.md#Retire a flag'],
    faults: {},
    slowMs: 10_000,
    controls: [{ variation: 'removes the flag at once', violation: 'the feature is on again' }],
  },
  async ({ world, text, person, traffic, varies }) => {
    await flagsOf(world.observer()).publish({ payouts: false });
    const schema = z.object({ payouts: z.boolean().default(true) });
    const servers = new Servers(world, { hasFlag: true });
    const stop = traffic(3_000, () =>
      servers.serve(async (holdfast, { hasFlag }) => {
        if (!hasFlag) return;
        const { value } = await config(holdfast, 'flags', { schema }).get();
        world.check(!value.payouts, 'the feature is on again');
      }),
    );
    const removeFromCode = {
      run: () => servers.deploy({ hasFlag: false }),
      undo: () => servers.deploy({ hasFlag: true }),
    };
    const remove = () => person.type(text.command('config update').replace('<flag>', 'payouts'));
    if (varies('removes the flag at once')) await person.follow([removeFromCode, remove]);
    else if (await person.follow([removeFromCode])) await remove();
    await world.sleep(10_000);
    await stop();
  },
);

procedure(
  'repairing a rejected version keeps the changes since',
  {
    sections: ['docs/reference/configuration.md#Repair a rejected version'],
    faults: {},
    slowMs: 20_000,
    controls: [
      { variation: 'publishes the last valid value', violation: "a colleague's change is lost" },
    ],
  },
  async ({ world, text, person, traffic, varies }) => {
    const schema = z.looseObject({ uploads: z.number() });
    const application = config(world.observer(), 'flags', { schema });
    await application.publish({ uploads: 10 });
    await flagsOf(world.observer()).publish({ uploads: '20' });
    const { addFlag, checkFlags } = colleagues(world);
    const stop = traffic(8_000, addFlag);
    await world.sleep(10_000);
    const edit = () =>
      person.type(text.command('config edit').replace('limits', 'flags'), {
        edit: setting({ uploads: 20 }),
      });
    const replace = async () => {
      const { value, newestVersion } = await application.get({ maxAgeMs: 0 });
      await application.publish({ ...value, uploads: 20 }, { expectedVersion: newestVersion });
    };
    const repair = varies('publishes the last valid value') ? replace : edit;
    await person.follow([repair]);
    await stop();
    // A conflict with a colleague publishes nothing.
    if ((await checkFlags()).uploads !== 20) await repair();
    world.check((await checkFlags()).uploads === 20, 'still rejected');
  },
);

procedure(
  'undoing the deletion of a document erases no change unseen',
  {
    sections: ['docs/operating/change-configuration.md#Roll back a configuration'],
    faults: {},
    slowMs: 20_000,
    controls: [
      { variation: 'confirms without reading', violation: "a colleague's change is lost" },
    ],
  },
  async ({ world, text, person, traffic, varies }) => {
    await flagsOf(world.observer()).publish({ uploads: 10 });
    await person.type('holdfast config delete flags');
    const { addFlag, checkFlags } = colleagues(world);
    const stop = traffic(20_000, addFlag);
    let isUndone = false;
    const undo = async () => {
      // The command prints the differences before it asks.
      const answer = async (_question: string, shown: string) => {
        await person.hesitate();
        return varies('confirms without reading') || !/flag\d/.test(shown);
      };
      const command = text.command('config rollback').replace('limits', 'flags').replace('7', '1');
      if ((await person.type(command, { answer })).data) isUndone = true;
    };
    await person.hesitate();
    await person.follow([undo]);
    await stop();
    world.check(isUndone === 'uploads' in (await checkFlags()), 'the output is wrong');
  },
);

procedure(
  'the advice of a rollback during a rollout takes the bad version back, and spares its fix',
  {
    sections: ['docs/operating/change-configuration.md#Roll back a configuration'],
    faults: {},
    slowMs: 10_000,
    controls: [
      { edits: [{ find: 'abort', replace: 'finish' }], violation: 'the bad version stays' },
      { edits: [{ find: ' --version 8', replace: '' }], violation: 'the fix is aborted' },
    ],
  },
  async ({ world, text, person }) => {
    const limits = config<string>(world.observer(), 'limits');
    const rollout = { steps: [{ percent: 10, forMs: 600_000 }] };
    for (let version = 1; version <= 7; version += 1) await limits.publish('good');
    await limits.publish('bad', { rollout });
    const refusal = await person.type(text.command('config rollback'));
    const advised = text.advised(refusal.text);
    await person.follow([() => person.type(advised)]);
    world.check((await limits.get({ maxAgeMs: 0 })).newestVersion === 7, 'the bad version stays');
    await limits.publish('fixed', { rollout });
    await person.type(advised);
    world.check((await limits.rollout.status())?.state === 'running', 'the fix is aborted');
  },
);

procedure(
  'without a sentinel, a subscriber ends a rollout with the version that stands',
  {
    // Plays docs/extras/rollouts.md, "Roll out to a subscriber".
    faults: {},
    slowMs: 10_000,
    controls: [
      { variation: 'takes no lock', violation: 'an older version stays' },
      { variation: "doesn't call finish", violation: 'an older version stays' },
    ],
  },
  async ({ world, person, varies }) => {
    const limitsOf = (holdfast: Holdfast) => config<number>(holdfast, 'limits');
    const subscribers = new Servers(world, undefined);
    let applied: number | undefined;
    const apply = async (holdfast: Holdfast) => {
      const limits = limitsOf(holdfast);
      const { value, stale } = await limits.get({ maxAgeMs: 0 });
      if (stale) throw new Error('the document is stale');
      await world.sleep(world.random.between(0, 8_000));
      applied = value;
    };
    const react = (holdfast: Holdfast) =>
      varies('takes no lock')
        ? apply(holdfast)
        : holdfast.lock('proxy').using(() => apply(holdfast));
    const detail = { v: 1, namespace: 'default', name: 'limits' };
    const event = { source: 'holdfast', 'detail-type': 'config.changed', detail };
    const handle = (holdfast: Holdfast) =>
      onChanges({ 'config.changed': () => react(holdfast) })(event);
    const events: Promise<unknown>[] = [];
    const change = async (write: Promise<unknown>) => {
      await write;
      events.push(world.deliver(() => subscribers.serve(handle)));
    };

    const limits = limitsOf(world.observer());
    await change(limits.publish(10));
    const isAborted = person.habit === 'rolls back' || person.habit === 'quick';
    // The first step reaches the subscriber only in the rollout that gets aborted.
    const steps = [{ percent: isAborted ? 100 : 50, forMs: 30_000 }];
    await change(limits.publish(50, { rollout: { steps } }));
    await person.hesitate();
    if (isAborted) await change(limits.rollout.abort());
    else await world.sleep(30_000);
    if (!isAborted && !varies("doesn't call finish")) await change(limits.rollout.finish());
    await Promise.all(events);
    world.check(applied === (isAborted ? 10 : 50), 'an older version stays');
  },
);

procedure(
  'answering RolloutNotAborted hides no other failed abort',
  {
    sections: ["docs/operating/monitoring.md#Abort a rollout that an alarm couldn't abort"],
    faults: {},
    controls: [{ variation: 'purges the queue', violation: 'a bad rollout goes on unnoticed' }],
  },
  async ({ world, text, person, varies }) => {
    const documents = ['limits', 'prices'].map((name) => config<number>(world.observer(), name));
    for (const document of documents) {
      await document.publish(1);
      await document.publish(2, { rollout: { steps: [{ percent: 1, forMs: 3_600_000 }] } });
    }
    // The cause of the first failure lasts, so the second rollout's abort fails too.
    const deadLetters = new Set(['limits']);
    const second = world
      .sleep(world.random.between(0, 90_000))
      .then(() => deadLetters.add('prices'));
    await person.follow([
      () => person.type(text.command('config rollout').replace('8', '2')),
      () => (varies('purges the queue') ? deadLetters.clear() : deadLetters.delete('limits')),
    ]);
    await second;
    for (const { name, rollout } of documents) {
      const isAborted = (await rollout.status())?.state === 'aborted';
      world.check(isAborted || deadLetters.has(name), 'a bad rollout goes on unnoticed');
    }
  },
);

procedure(
  'answering RolloutNotAborted late spares the rollout of the fix',
  {
    sections: ["docs/operating/monitoring.md#Abort a rollout that an alarm couldn't abort"],
    faults: {},
    controls: [{ edits: [{ find: ' --version 8', replace: '' }], violation: 'the fix is aborted' }],
  },
  async ({ world, text, person }) => {
    const limits = config<string>(world.observer(), 'limits');
    const rollout = { steps: [{ percent: 50, forMs: 5_000 }] };
    await limits.publish('good');
    const { version } = await limits.publish('bad', { rollout });
    const fixing = world.sleep(20_000).then(() => limits.publish('fixed', { rollout }));
    await person.follow([
      () => person.type(text.command('config history')),
      () => person.type(text.command('config rollout').replace('8', `${version}`)),
    ]);
    await fixing;
    await world.sleep(10_000);
    world.check((await limits.get({ maxAgeMs: 0 })).value === 'fixed', 'the fix is aborted');
  },
);
