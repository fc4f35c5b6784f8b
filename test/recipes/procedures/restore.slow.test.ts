import { once, onceControl } from '../../../lib/api/once.ts';
import { schedule, scheduleControl } from '../../../lib/api/schedule.ts';
import { isHoldfastError } from '../../../lib/index.ts';
import { sequence } from '../../../lib/naming/index.ts';
import { pasteBlock } from '../blocks.ts';
import type { World } from '../world.ts';
import { procedure } from './procedure.ts';

const sections = ['docs/restore.md'];

/** Returns a function that takes the table back to this moment. */
function backUp({ table: { engine } }: World): () => void {
  const items = engine.tables.itemsOf('memory');
  return () => {
    engine.tables.clear();
    for (const item of items) engine.tables.write({ kind: 'put', table: 'memory', item });
  };
}

procedure(
  'no invoice number repeats after a restore',
  {
    sections,
    faults: {},
    controls: [
      { edits: [{ find: ' --namespace <namespace>', replace: '' }], violation: 'a number repeats' },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const issued: number[] = [];
    const serve = async () => {
      const { holdfast } = world.table.process('shop', { namespace: 'photos' });
      const invoices = sequence(holdfast, 'invoices', { ordered: true });
      const stop = traffic(200, async () => issued.push(await invoices.next()));
      await world.sleep(2_000);
      await stop();
      await holdfast.close();
    };
    await serve();
    const restore = backUp(world);
    await serve();
    restore();
    const command = text
      .command('advance invoices')
      .replace('<namespace>', 'photos')
      .replace(/--to \d+/, `--to ${Math.max(...issued) + 1}`);
    // A repetition comes when the application runs again.
    await person.follow([() => person.type(command).then(serve)]);
    world.check(new Set(issued).size === issued.length, 'a number repeats');
  },
);

procedure(
  'a job that is newer than the backup stays paused',
  {
    sections,
    faults: {},
    controls: [
      {
        edits: [{ find: 'that throws `schedule-missing`, so run', replace: '' }],
        violation: 'the paused job runs',
      },
    ],
  },
  async ({ world, text, person }) => {
    const [name, cron] = ['purge', '* * * * *'];
    let runs = 0;
    const serve = async (meanwhile?: () => Promise<unknown>) => {
      const { holdfast } = world.table.process('service');
      schedule(holdfast, name, cron, () => {
        runs += 1;
      });
      await world.sleep(70_000);
      await meanwhile?.();
      await holdfast.close();
    };
    const pause = () => scheduleControl(world.observer(), name).pause();
    const restore = backUp(world);
    await serve(pause);
    world.check(runs > 0, 'the job has never run');
    restore();
    runs = 0;

    const register = async (error: unknown) => {
      if (!isHoldfastError(error, 'schedule-missing')) throw error;
      const [, script] = /so run `(.*?)` in a script/.exec(text.line('schedule(holdfast')) ?? [];
      if (script === undefined) return;
      await using holdfast = world.table.process('script').holdfast;
      await pasteBlock(script)({ holdfast, schedule, name, cron });
    };
    await person.follow([() => pause().catch(register)]);
    await serve();
    world.check(runs === 0, 'the paused job runs');
  },
);

procedure(
  'a key that was forgotten after the backup runs its work once more',
  {
    sections,
    faults: {},
    controls: [
      {
        edits: [{ find: 'A later `forget` is undone too. Repeat it', replace: '' }],
        violation: 'the work never runs again',
      },
      {
        edits: [{ find: 'has run since', replace: '' }],
        violation: 'the work runs too often',
      },
    ],
  },
  async ({ world, text, person }) => {
    const { holdfast } = world.process('service');
    const runs = { retried: 0, waiting: 0 };
    const keys = ['retried', 'waiting'] as const;
    const request = (key: keyof typeof runs) => once(holdfast, key, () => (runs[key] += 1));
    await Promise.all(keys.map(request));
    const restore = backUp(world);
    for (const key of keys) await onceControl(world.observer(), key).forget();
    await request('retried');
    await world.sleep(3_600_000);
    restore();

    const forgetAgain = async () => {
      if (!text.says('`forget` is undone too. Repeat it')) return;
      const isSpared = (key: keyof typeof runs) => text.says('has run since') && runs[key] > 1;
      for (const key of keys) if (!isSpared(key)) await person.type(`holdfast forget once ${key}`);
    };
    await person.follow([() => forgetAgain().then(() => Promise.all(keys.map(request)))]);
    world.check(runs.waiting >= 2, 'the work never runs again');
    world.check(Math.max(runs.retried, runs.waiting) <= 2, 'the work runs too often');
  },
);
