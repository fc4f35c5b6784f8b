import { config } from '../../../lib/config/index.ts';
import { procedure } from './procedure.ts';

procedure(
  'undoing one flag keeps a later kill switch',
  {
    sections: ['docs/flags.md#Turn a flag on or off'],
    faults: {},
    controls: [
      {
        edits: [
          {
            find: 'To undo a change, edit the flag again.',
            replace: 'To undo a change, look up the last good version, and pass it as `--to`.',
          },
        ],
        violation: 'the kill switch is undone',
      },
    ],
  },
  async ({ world, text, person }) => {
    const flags = config<{ banner: string; payouts: boolean }>(world.observer(), 'flags');
    await flags.publish({ banner: 'right', payouts: true });
    await flags.publish({ banner: 'wrong', payouts: true });
    const colleague = world.callers(1, 10_000, () =>
      flags.update((all) => ({ banner: `${all?.banner}`, payouts: false })),
    );
    const edits = text.says('To undo a change, edit the flag');
    const command = text.command(edits ? 'config edit' : 'config rollback');
    await person.hesitate();
    await person.follow([
      () => person.type(command, { edit: (content) => content.replace('wrong', 'right') }),
    ]);
    await colleague;
    const { value } = await flags.get({ maxAgeMs: 0 });
    world.check(!value.payouts, 'the kill switch is undone');
    world.check(value.banner === 'right', 'the change stays');
  },
);

type Limits = { pool: number; payouts: boolean; uploads: number };

const ANYWAY = [{ find: 'again, make your change in it, and pass', replace: 'anyway with' }];

procedure(
  'the advice after a conflict of `config set` keeps what has happened meanwhile',
  {
    sections: ['docs/command-line.md#Change a configuration'],
    faults: {},
    slowMs: 10_000,
    controls: [
      { edits: ANYWAY, violation: 'an aborted version is published' },
      { edits: ANYWAY, violation: 'the kill switch is undone' },
    ],
  },
  async ({ world, text, person }) => {
    const limits = config<Limits>(world.observer(), 'limits');
    const good = { pool: 10, payouts: true, uploads: 1 };
    const isAborted = world.random.chance(0.5);
    for (let version = 1; version < 7; version += 1) await limits.publish(good);
    const rollout = { steps: [{ percent: 10, forMs: 600_000 }] };
    await limits.publish({ ...good, pool: 500 }, isAborted ? { rollout } : {});

    const forVersion = (has: string, version: string) =>
      text.command(has).replace(' 7', ` ${version}`).replace(/ > .*/, '');
    const prepare = async (version: string) => {
      const { data } = await person.type(forVersion('config get', version));
      return { ...(data as Limits), uploads: 2 };
    };
    let file = await prepare('7');
    if (isAborted) await limits.rollout.abort();
    const colleague = world.callers(1, 20_000, () =>
      limits.update((all = good) => ({ ...all, payouts: false })),
    );
    const set = async (version: string): Promise<void> => {
      await person.hesitate();
      const { exitCode, text: advice } = await person.type(forVersion('config set', version), {
        file,
      });
      if (exitCode === 0) return;
      const [, found = ''] = /--expect (\d+)/.exec(advice) ?? [];
      if (advice.includes(`Get version ${found} again`)) file = await prepare(found);
      await set(found);
    };
    await person.follow([() => set('7')]);
    await colleague;
    const { value } = await limits.get({ maxAgeMs: 0 });
    world.check(!isAborted || value.pool === good.pool, 'an aborted version is published');
    world.check(!value.payouts, 'the kill switch is undone');
    world.check(value.uploads === 2, 'the change is missing');
  },
);
