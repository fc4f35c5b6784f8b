import { vi } from 'vitest';
import { z } from 'zod';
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
    sections: ['docs/flags.md#Read a flag in a Lambda function'],
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [
          { find: 'only when you will no longer redeploy code that reads it', replace: 'too' },
        ],
        violation: 'the feature is on again',
      },
    ],
  },
  async ({ world, text, person, traffic }) => {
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
    const remove = () =>
      person.type('holdfast config edit flags', { edit: setting({ payouts: undefined }) });
    if (!text.says('only when you will no longer redeploy'))
      await person.follow([removeFromCode, remove]);
    else if (await person.follow([removeFromCode])) await remove();
    await world.sleep(10_000);
    await stop();
  },
);

procedure(
  'repairing a rejected version keeps the changes since',
  {
    sections: ['docs/reference/configuration.md#The newest version'],
    faults: {},
    slowMs: 20_000,
    controls: [
      {
        edits: [{ find: 'rejects, use `config edit`', replace: 'rejects, call `publish`' }],
        violation: "a colleague's change is lost",
      },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const schema = z.looseObject({ uploads: z.number() });
    const application = config(world.observer(), 'flags', { schema });
    await application.publish({ uploads: 10 });
    await flagsOf(world.observer()).publish({ uploads: '20' });
    const { addFlag, checkFlags } = colleagues(world);
    const stop = traffic(8_000, addFlag);
    await world.sleep(10_000);
    const edit = () =>
      person.type('holdfast config edit flags', { edit: setting({ uploads: 20 }) });
    const replace = async () => {
      const { value, newestVersion } = await application.get({ maxAgeMs: 0 });
      await application.publish({ ...value, uploads: 20 }, { expectedVersion: newestVersion });
    };
    const repair = text.says('use `config edit`') ? edit : replace;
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
    sections: ['docs/reference/commands.md'],
    faults: {},
    slowMs: 20_000,
    controls: [
      {
        edits: [{ find: 'roll back to version', replace: 'roll back with --yes to version' }],
        violation: "a colleague's change is lost",
      },
    ],
  },
  async ({ world, person, traffic }) => {
    await flagsOf(world.observer()).publish({ uploads: 10 });
    const { text: advice } = await person.type('holdfast config delete flags');
    const { addFlag, checkFlags } = colleagues(world);
    const stop = traffic(20_000, addFlag);
    const version = /To undo it, roll back .*version (\d+)/.exec(advice)?.[1];
    const yes = advice.includes('--yes') ? '--yes' : '';
    let isUndone = false;
    const undo = async () => {
      // The command prints the differences before it asks.
      const answer = async () => {
        const shown = vi.mocked(console.error).mock.calls.join('\n');
        await person.hesitate();
        return !/flag\d/.test(shown);
      };
      const command = `holdfast config rollback flags --to ${version} ${yes}`;
      if ((await person.type(command, { answer })).data) isUndone = true;
    };
    await person.hesitate();
    await person.follow([undo]);
    await stop();
    world.check(isUndone === 'uploads' in (await checkFlags()), 'the output is wrong');
  },
);

procedure(
  'a subscriber ends a rollout with the version that stands',
  {
    sections: ['docs/rollouts.md#Roll out to a subscriber'],
    faults: {},
    slowMs: 10_000,
    controls: [
      { edits: [{ find: 'so hold a lock', replace: '' }], violation: 'an older version stays' },
      {
        edits: [{ find: 'Call `finish()` after the last step.', replace: '' }],
        violation: 'an older version stays',
      },
    ],
  },
  async ({ world, text, person }) => {
    const limitsOf = (holdfast: Holdfast) => config<number>(holdfast, 'limits');
    const subscribers = new Servers(world, undefined);
    let applied: number | undefined;
    const apply = async (holdfast: Holdfast) => {
      const limits = limitsOf(holdfast);
      await limits.get({ maxAgeMs: 0 });
      const { value } = await limits.valueFor('proxy');
      await world.sleep(world.random.between(0, 8_000));
      applied = value;
    };
    const handle = (holdfast: Holdfast) =>
      text.says('hold a lock')
        ? holdfast.lock('proxy').using(() => apply(holdfast))
        : apply(holdfast);
    const events: Promise<unknown>[] = [];
    const change = async (write: Promise<unknown>) => {
      await write;
      events.push(world.deliver(() => subscribers.serve(handle)));
    };

    const limits = limitsOf(world.observer());
    await change(limits.publish(10));
    // The first step reaches the subscriber only in the rollout that gets aborted.
    const isAborted = person.habit === 'rolls back' || person.habit === 'quick';
    const steps = [{ percent: isAborted ? 99 : 1, forMs: 30_000 }];
    await change(limits.publish(50, { rollout: { steps } }));
    await person.hesitate();
    if (isAborted) await change(limits.rollout.abort());
    else await world.sleep(30_000);
    if (!isAborted && text.says('Call `finish()`')) await change(limits.rollout.finish());
    await Promise.all(events);
    world.check(applied === (isAborted ? 10 : 50), 'an older version stays');
  },
);

procedure(
  'answering RolloutNotAborted hides no other failed abort',
  {
    sections: ['docs/reference/monitoring.md#Groups and rollouts'],
    faults: {},
    controls: [
      {
        edits: [{ find: 'Then delete its message from', replace: 'Then purge' }],
        violation: 'a bad rollout goes on unnoticed',
      },
    ],
  },
  async ({ world, text, person }) => {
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
      () => person.type('holdfast config rollout limits abort'),
      () => (text.says('Then purge') ? deadLetters.clear() : deadLetters.delete('limits')),
    ]);
    await second;
    for (const { name, rollout } of documents) {
      const isAborted = (await rollout.status())?.state === 'aborted';
      world.check(isAborted || deadLetters.has(name), 'a bad rollout goes on unnoticed');
    }
  },
);
