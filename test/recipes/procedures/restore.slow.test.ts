import { once, onceControl } from '../../../lib/api/once.ts';
import { schedule, scheduleControl } from '../../../lib/api/schedule.ts';
import { sequence } from '../../../lib/naming/index.ts';
import { pasteBlock } from '../blocks.ts';
import { section } from '../passage.ts';
import type { World } from '../world.ts';
import { PaymentService } from './payment-service.ts';
import { procedure } from './procedure.ts';
import { SEQUENCES } from './sequence-steps.ts';
import { listKeys } from './unfinished-keys.ts';

const STOPPING = section(
  'docs/restore.md#1. Stop your applications',
  `
Stop every application that uses the old table. If both tables were in use, the same lock could have a holder in each.
`,
);
const SCHEDULES = section(
  'docs/restore.md#Check the schedules',
  `
The restored table has no record of job runs after the restore point, so Holdfast treats those runs as missed. Before you start
your applications, follow these steps in each namespace, with \`HOLDFAST_TABLE\` set to the restored table:

1. Check each job's \`catchUp\` option, which decides whether the job repeats those runs.
2. Repeat each pause and each resume from after the restore point, as with \`npx holdfast schedule pause purge\`.
3. If the command finds no such schedule, the job was first started after the restore point. Pause it with the following script,
   which first registers the job. Pass the same name, cron expression, and options as your application, including \`dialect\` and \`timeZone\`.

[program 985bdda5]

Use the script only for a job that the restored table lacks. For another job, its empty callback could take the place of a missed run.

If a run failed before the restore point and you retried it afterward, it shows as failed again, and
\`npx holdfast schedule show purge\` offers its retry.
**Before you [repeat a failed run](schedules.md#repeat-a-failed-run), check in your own data whether its work has been done since.**
`,
);
const KEYS = section(
  'docs/restore.md#Check the idempotency keys',
  `
The restored table lacks the keys of \`once\` and \`transact\` from after the restore point, so a repeated request runs again.
**Don't redrive requests from that period.** Before you start your applications, follow these steps in each namespace, with
\`HOLDFAST_TABLE\` set to the restored table:

1. For each key that you forgot after the restore point, check in your own data whether its work has run again since.
2. If the work hasn't run again, forget the key again with \`npx holdfast forget once <key>\`, because the restore has brought its record back.
3. Repeat each [cancellation](payments.md#cancel-a-payment-in-doubt) that you made or finished after the restore point. If the call
   finds no record, check the key and the namespace, and [pass \`{ force: true }\`](payments.md#cancel-a-key-without-a-record).
4. List the keys that show as \`died\` or \`failed\`, with \`npx holdfast ls once --unfinished\`.
5. Look up each listed key in your own data, because its work may have succeeded after the restore point. **If it has succeeded,
   don't cancel the key**, because only your \`isCompleted\` would prevent a refund. The key stays listed until its record expires, or a retry succeeds.

When your applications run again, [settle](payments.md#settle-the-payments-that-are-in-doubt) the other listed keys.
`,
);

const OFFERED_RETRY = /holdfast schedule retry .*--due (\S+).*/g;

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
    passages: [STOPPING, SEQUENCES],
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
    passages: [SCHEDULES],
    faults: {},
    controls: [
      { variation: 'skips the script', violation: 'the paused job runs' },
      { edits: [{ find: "dialect: 'quartz',", replace: '' }], violation: 'the script throws' },
    ],
  },
  async ({ world, text, person, varies }) => {
    // Due every minute, in a range that wraps, which the standard dialect refuses.
    const [name, cron] = ['purge', '0 * 3-2 * * ?'];
    const options = { dialect: 'quartz', timeZone: 'Europe/Berlin' } as const;
    let runs = 0;
    const serve = async (meanwhile?: () => Promise<unknown>) => {
      const { holdfast } = world.table.process('service');
      schedule(holdfast, name, cron, () => (runs += 1), options);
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

    const script = pasteBlock(text.code('job.pause()').replace('0 0 3 L-3 * ?', cron));
    const pauseAgain = async () => {
      const { exitCode } = await person.type(text.command('schedule pause'));
      if (exitCode === 0 || varies('skips the script')) return;
      const { holdfast } = world.table.process('script');
      await script({ holdfast }).catch(() => world.check(false, 'the script throws'));
    };
    await person.follow([pauseAgain]);
    await serve();
    world.check(runs === 0, 'the paused job runs');
  },
);

procedure(
  'a run that was retried after the backup is not repeated, and another failed run is',
  {
    passages: [SCHEDULES],
    faults: {},
    controls: [
      { variation: 'takes every offered retry', violation: 'a period is paid twice' },
      { variation: 'takes no offered retry', violation: 'a period is never paid' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const failed: number[] = [];
    const paid: number[] = [];
    const pay = (_: unknown, dueAt: number) => {
      if (failed.length === 2) return paid.push(dueAt);
      failed.push(dueAt);
      throw new Error('the bank is down');
    };
    const serve = async (meanwhile: () => Promise<unknown>) => {
      const { holdfast } = world.table.process('service');
      schedule(holdfast, 'purge', '* * * * *', pay, { onError() {} });
      await meanwhile();
      await holdfast.close();
    };
    const retry = async (isWanted: (dueAt: number) => boolean) => {
      const shown = await person.type(text.command('schedule show'));
      for (const [command, due = ''] of shown.text.matchAll(OFFERED_RETRY)) {
        if (!isWanted(Date.parse(due))) continue;
        await person.type(command);
        await world.sleep(60_000);
      }
    };
    await serve(async () => {
      while (failed.length < 2) await world.sleep(10_000);
    });
    const restore = backUp(world);
    await serve(() => retry((dueAt) => dueAt === failed[0]));
    restore();

    const isUnpaid = (dueAt: number) =>
      varies('takes every offered retry') || !paid.includes(dueAt);
    await serve(async () => {
      if (!varies('takes no offered retry')) await person.follow([() => retry(isUnpaid)]);
    });
    const counts = failed.map((dueAt) => paid.filter((each) => each === dueAt).length);
    world.check(Math.max(...counts) <= 1, 'a period is paid twice');
    world.check(Math.min(...counts) >= 1, 'a period is never paid');
  },
);

procedure(
  'a key that was forgotten after the backup runs its work once more',
  {
    passages: [KEYS],
    faults: {},
    controls: [
      { variation: 'forgets no key', violation: 'the work never runs again' },
      { variation: 'forgets every key', violation: 'the work runs too often' },
    ],
  },
  async ({ world, text, person, varies }) => {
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
      if (varies('forgets no key')) return;
      for (const key of keys) {
        if (runs[key] > 1 && !varies('forgets every key')) continue;
        await person.type(text.command('forget once').replace('<key>', key));
      }
    };
    await person.follow([() => forgetAgain().then(() => Promise.all(keys.map(request)))]);
    world.check(runs.waiting >= 2, 'the work never runs again');
    world.check(Math.max(runs.retried, runs.waiting) <= 2, 'the work runs too often');
  },
);

procedure(
  'after a restore, a completed payment stays paid, and a cancelled one stays cancelled',
  {
    passages: [KEYS],
    faults: {},
    controls: [
      { variation: 'never forces', violation: 'a cancelled order counts as paid' },
      { variation: 'repeats no cancellation', violation: 'a cancelled order counts as paid' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const service = new PaymentService(world);
    await service.pay('retried', 'lost');
    await service.pay('abandoned', 'lost');
    const running = service.pay('running');
    await world.sleep(400);
    const restore = backUp(world);
    await Promise.all([running, service.pay('retried')]);
    await service.pay('cancelled', 'lost');
    await service.cancel('payment/cancelled');
    restore();

    if (!varies('repeats no cancellation')) {
      const answer = await service.cancel('payment/cancelled').catch(String);
      if (answer.includes('no run is on record') && !varies('never forces')) {
        await service.cancel('payment/cancelled', { force: true });
      }
    }
    const listed = await listKeys({ world, text, person });
    world.check(listed.length === 3, 'the completed payments are not listed');
    // For somebody who skips the lookup, the script's `isCompleted` makes it.
    const open = listed.filter(
      (key) => person.habit === 'quick' || !service.payments.paid.has(key),
    );
    // The requests are gone, so to settle a key is to cancel it.
    await person.follow([() => Promise.all(open.map((key) => service.cancel(key)))]);

    for (const key of ['payment/retried', 'payment/running']) {
      world.check(service.countKept(key) === 1, 'a completed payment is refunded');
    }
    world.check(service.countKept('payment/abandoned') === 0, 'the refund is lost');
    world.check(
      (await service.pay('cancelled')) === 'cancelled',
      'a cancelled order counts as paid',
    );
  },
);
