import { once } from '../../../lib/api/once.ts';
import { type CatchUp, onSchedule, schedule } from '../../../lib/api/schedule.ts';
import type { VirtualEnvironment } from '../../../lib/testing/index.ts';
import { introduction, message, row, section } from '../passage.ts';
import type { World } from '../world.ts';
import type { Play } from './play.ts';
import { procedure } from './procedure.ts';

const PERIOD_MS = 120_000;
const WORK_MS = 10_000;
const FIRST_DUE_AT = Date.parse('2030-03-17T17:48Z');
const ARN = 'arn:aws:scheduler:eu-west-1:123456789012:schedule/default/report';

const REPEAT = introduction(
  'docs/schedules.md#Repeat a failed run',
  `
Holdfast doesn't rerun a failed job by itself. To rerun it, request a *retry*: one of your instances then runs the job again with the
original \`dueAt\`, under the job's lock. Don't use \`schedule run\` for this, because its run gets a new \`dueAt\`.

1. Fix the cause, and wait until every instance has the fix. Any of them can serve the retry.
2. **Check that the work is safe to repeat**, because your callback starts from the beginning. [\`once\`](idempotency.md) forgets a
   finished step after its \`keepMs\`, which is a day by default, so a later retry repeats that step. A
   provider's idempotency keys expire too. If the keys have expired, first make your callback skip what is done.
   **Also check that the callback takes its period from \`dueAt\`.** One that reads the clock does the current period's work instead.
   A NestJS method with \`@Cron\` gets no \`dueAt\`.
3. Find the failed runs. For each, this prints the command of step 5 with the run's due time:

   \`\`\`sh
   npx holdfast schedule show report
   \`\`\`

4. If the job is paused, note the due time of the last scheduled run before the pause, for step 7. **If its periods must run in order,
   keep it paused**, and [repeat the run before the backlog](#repeat-a-run-before-a-backlog). Resume any other job once it is safe to
   run, because no retry starts during a pause.
5. Request a retry of the oldest failed run:

   \`\`\`sh
   npx holdfast schedule retry report --due 2030-03-18T02:00:00Z --wait
   \`\`\`

6. Repeat step 5 for each other failed run, after the previous retry has ended. Scheduled runs go on meanwhile, so a retry can
   follow a later period's run.
7. If the job was paused, [make up the runs of the pause](#make-up-the-runs-of-a-pause).

The command refuses a run whose work may be done. Add a flag only after its check:

| if the run | check that | and add |
|---|---|---|
| got stuck, or ended with \`attempts-exhausted\` | it has stopped in each instance that ran it, and didn't finish its work late. Holdfast doesn't record such a success | \`--force\` |
| is not among the last 20 runs | your own records lack its work, and that it was due at exactly this time | \`--force\` |
| has succeeded, or its retry has | the whole work is safe to repeat | \`--again\` |

If you repeat a command, leave out \`--again\`. Its retry may have succeeded meanwhile, and the job would run once more.

In a program, call [\`retry(dueAt)\`](reference/schedules.md#retries).
`,
);
const BACKLOG = section(
  'docs/schedules.md#Repeat a run before a backlog',
  `
If a job has \`catchUp: 'all'\` and no \`overlap\`, a retry runs before all due times that have not started.

**You can request only one retry during the pause, and the later periods run even if that retry fails.**
An interrupted run also restarts before the retry. If one of
these rules would break your order, as when several periods have failed, use the script of step 2.

1. Keep the job paused, and follow steps 1 to 3 of [Repeat a failed run](#repeat-a-failed-run).
2. Request the retry, which doesn't start until you resume the job:

   \`\`\`sh
   npx holdfast schedule retry report --due 2030-03-18T02:00:00Z
   \`\`\`

   Or use a script instead: wait until no instance is running the job, and call its callback with each failed \`dueAt\`, oldest first.
   Holdfast doesn't record those calls, so don't retry these times too.
3. Resume the job with \`npx holdfast schedule resume report\`.
4. Check the outcome of the retry with \`npx holdfast schedule show report\`.
`,
);
const MAKE_UP = section(
  'docs/schedules.md#Make up the runs of a pause',
  `
A job with \`catchUp: 'all'\` makes up these runs itself when you resume it, unless its expression or time zone has changed.

For any other job, **first check that the callback takes its period from \`dueAt\`.** If it reads the clock, as a NestJS method with \`@Cron\`
must, these steps repeat the current period's work. In that case, do the work of the skipped periods from a script instead.

1. In \`npx holdfast schedule show report\`, note the due time of the last scheduled run **before the pause**. Such a run has \`-\` under
   \`REQUESTED BY\`. If the pause is over, ignore the runs that were due after the time in \`Resumed\`. If the run has left the
   history, take its time from your notes or logs.
2. Resume the job if it is still paused. The command of step 1 now prints the end of the pause as \`Resumed\`.
3. List the due times after that run and before the end of the pause. Two kinds of job need more care:
   - If the job is due more often than every 30 seconds, also list the times before its first scheduled run after the pause. A resume
     can take that long.
   - If the expression or time zone has changed, list the current expression's time for each period that has had no run. For example,
     after a move from 3:00 to 4:00, list 4:00 of each missed day. Check that your job does that period's work for that time.
4. If \`schedule show\` still lists failed runs, repeat them now, with steps 1 to 6 of [Repeat a failed run](#repeat-a-failed-run).
   The next step can push them out of the history and the status.
5. Request a retry for each listed time, oldest first. **Cross off each time that has succeeded**, because Holdfast
   remembers only the last 20 runs, and would run an older time again.

   \`\`\`sh
   npx holdfast schedule retry report --due 2030-03-19T02:00:00Z --force --wait
   \`\`\`

`,
);
const FUNCTION = section(
  'docs/schedules.md#Repeat a failed run of a function',
  `
1. Fix the cause, and deploy.
2. Check that the work is safe to repeat, as in step 2 of [Repeat a failed run](#repeat-a-failed-run). The event's \`time\` takes the
   place of \`dueAt\`.
3. Print the events of the failed runs. If the command says that an event is unknown, as after a week, take that event from your logs
   or your dead-letter queue.

   \`\`\`sh
   npx holdfast schedule show report
   \`\`\`

4. Invoke the Lambda function with each event. **Copy \`schedule\` and \`time\` exactly**, because your idempotency keys contain them.
   If your schedule's input has other fields, add them. If the run has succeeded meanwhile, the callback doesn't run again.
`,
);
const ROW = row(
  'docs/errors.md',
  '`attempts-exhausted`',
  `
| \`attempts-exhausted\` | the process died or lost the lock in every attempt of a scheduled run | follow [the steps for a failed run](schedules.md#repeat-a-failed-run). The run may have succeeded late, so its retry needs \`--force\` |
`,
);
const ERROR = message(
  'the error attempts-exhausted',
  `
AttemptsExhaustedError: schedule 'report', due at {*}: gave up after attempt 2, whose process died
or lost the lock
`,
);

interface Service {
  readonly catchUp: CatchUp;
  /** Runs before each payment, and may throw or kill its instance. */
  readonly prepare: (host: VirtualEnvironment, dueAt: number) => unknown;
  /** Pays for the current period instead of that of `dueAt`. @default false */
  readonly readsClock?: boolean;
}

/** A job that pays for the period of its `dueAt`, with that time as its idempotency key. */
class Payouts {
  /** Due times, in the order of their payments. */
  readonly paid: number[] = [];
  readonly errors: unknown[] = [];
  readonly #world: World;
  #isBusy = false;

  constructor(world: World, { catchUp, prepare, readsClock }: Service) {
    this.#world = world;
    const options = { catchUp, attempts: 2, onError: (error: unknown) => this.errors.push(error) };
    for (const host of ['a', 'b', 'c'].map((label) => world.process(label))) {
      const job = async (_: unknown, dueAt: number) => {
        await prepare(host, dueAt);
        const now = world.table.clock.wallMs();
        await this.pay(readsClock ? now - (now % PERIOD_MS) : dueAt);
      };
      schedule(host.holdfast, 'report', '*/2 * * * *', job, options);
    }
  }

  async pay(dueAt: number): Promise<void> {
    this.#world.check(!this.#isBusy, 'two runs overlap');
    this.#world.check(dueAt % PERIOD_MS === 0 && !this.paid.includes(dueAt), 'paid twice');
    this.#isBusy = true;
    await this.#world.sleep(WORK_MS);
    this.#isBusy = false;
    this.paid.push(dueAt);
  }

  async awaitFailures(count: number): Promise<void> {
    while (this.errors.length < count) await this.#world.sleep(5_000);
  }

  /** Lets the job go on. If the person has finished, each period so far must then be paid. */
  async audit({ isDone }: { isDone: boolean }): Promise<void> {
    const wanted = dueTimes(FIRST_DUE_AT - PERIOD_MS, this.#world.table.clock.wallMs());
    await this.#world.sleep(PERIOD_MS);
    this.#world.check(!isDone || wanted.every((dueAt) => this.paid.includes(dueAt)), 'never paid');
  }
}

function fail(): never {
  throw new Error('the bank is down');
}

/** Reads `schedule show` by the labels that the steps name. The newest run comes first. */
async function show({ person, text }: Pick<Play, 'person' | 'text'>) {
  const output = (await person.type(text.command('schedule show'))).text;
  const table = output.split('\n\n').at(-1) ?? '';
  const [header = [], ...rows] = table.split('\n').map((line) => line.split(/ {2,}/));
  const runs = rows.map((cells) => Object.fromEntries(cells.map((cell, at) => [header[at], cell])));
  const scheduled = runs.filter((run) => run['REQUESTED BY'] === '-');
  return {
    scheduledTimes: scheduled.map(({ DUE }) => Date.parse(DUE)),
    resumedAt: Date.parse(/^Resumed:? +(\S+)/m.exec(output)?.[1] ?? ''),
    retries: [...(output.match(/holdfast schedule retry .*/g) ?? [])],
  };
}

function withDue(command: string, dueAt: number): string {
  return command.replace(/--due \S+/, `--due ${new Date(dueAt).toISOString()}`);
}

function dueTimes(after: number, until: number): number[] {
  const length = Math.floor((until - after) / PERIOD_MS);
  return Array.from({ length }, (_, index) => after + (index + 1) * PERIOD_MS);
}

procedure(
  'the advice of attempts-exhausted pays for each period once',
  {
    passages: [REPEAT, ROW, ERROR],
    faults: {},
    controls: [
      { variation: 'uses schedule run', violation: 'paid twice' },
      { variation: 'adds no flag', violation: 'never paid' },
      { edits: [{ find: '--wait', replace: '--wait --again' }], violation: 'paid twice' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const payouts: Payouts = new Payouts(world, {
      catchUp: world.random.pick(['last', 'none', 'all']),
      prepare: (host) => payouts.errors.length === 0 && new Promise(() => host.kill()),
    });
    await payouts.awaitFailures(1);
    text.read(ERROR, String(payouts.errors[0]));
    const retry = withDue(text.command('schedule retry'), FIRST_DUE_AT);
    const command = varies('adds no flag') ? retry : `${retry} --force`;
    const isDone = await person.follow([
      () => show({ person, text }),
      () => person.type(varies('uses schedule run') ? 'holdfast schedule run report' : command),
    ]);
    await payouts.audit({ isDone });
  },
);

procedure(
  'repeating failed runs and making up their pause pays for each period once',
  {
    passages: [REPEAT, MAKE_UP],
    faults: {},
    controls: [
      { variation: 'ignores keepMs', violation: 'mailed twice' },
      { variation: 'counts from the last scheduled run', violation: 'never paid' },
      { edits: [{ find: '--force --wait', replace: '--force' }], violation: 'never paid' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const mailed = new Set<number>();
    const code = { isFixed: false, skipsWhatIsDone: false };
    const mail = (dueAt: number) => {
      if (mailed.has(dueAt)) world.check(code.skipsWhatIsDone, 'mailed twice');
      mailed.add(dueAt);
    };
    const payouts = new Payouts(world, {
      catchUp: world.random.pick(['last', 'none']),
      async prepare({ holdfast }, dueAt) {
        await once(holdfast, `mail/${dueAt}`, () => mail(dueAt), { keepMs: PERIOD_MS });
        if (!code.isFixed) fail();
      },
    });
    await payouts.awaitFailures(2);
    await person.type('holdfast schedule pause report');
    await world.sleep(2 * PERIOD_MS);

    let commands: string[] = [];
    const typeEach = async () => {
      for (const command of commands) await person.type(command);
    };
    const findFailed = async () => {
      commands = (await show({ person, text })).retries.map((command) => `${command} --wait`);
    };
    const listSkipped = async () => {
      const { scheduledTimes, resumedAt } = await show({ person, text });
      const limit = varies('counts from the last scheduled run') ? Infinity : resumedAt;
      const times = dueTimes(scheduledTimes.find((dueAt) => dueAt < limit) ?? NaN, resumedAt);
      commands = times.map((dueAt) => withDue(text.command('--force'), dueAt));
    };
    const isDone = await person.follow([
      () => Object.assign(code, { isFixed: true, skipsWhatIsDone: !varies('ignores keepMs') }),
      findFailed,
      () => person.type('holdfast schedule resume report'),
      typeEach,
      listSkipped,
      typeEach,
    ]);
    await payouts.audit({ isDone });
  },
);

procedure(
  'making up a pause of more than 20 periods hides no failed run',
  {
    passages: [MAKE_UP],
    faults: {},
    slowMs: 10_000,
    controls: [
      { variation: 'looks for failed runs last', violation: 'never paid' },
      { variation: 'has a callback that reads the clock', violation: 'paid twice' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const payouts: Payouts = new Payouts(world, {
      catchUp: 'none',
      prepare: () => payouts.errors.length === 0 && fail(),
      readsClock: varies('has a callback that reads the clock'),
    });
    await payouts.awaitFailures(1);
    await person.type('holdfast schedule pause report');
    await world.sleep(21 * PERIOD_MS);

    let skipped: number[] = [];
    const listSkipped = async () => {
      const { scheduledTimes, resumedAt } = await show({ person, text });
      skipped = dueTimes(scheduledTimes.find((dueAt) => dueAt < resumedAt) ?? NaN, resumedAt);
    };
    const repeatFailed = async () => {
      for (const retry of (await show({ person, text })).retries) {
        await person.type(`${retry} --wait`);
      }
    };
    const makeUp = async () => {
      for (const dueAt of skipped.splice(0)) {
        await person.type(withDue(text.command('--force'), dueAt));
      }
    };
    const isDone = await person.follow([
      () => person.type('holdfast schedule resume report'),
      listSkipped,
      ...(varies('looks for failed runs last') ? [makeUp, repeatFailed] : [repeatFailed, makeUp]),
    ]);
    await payouts.audit({ isDone });
  },
);

procedure(
  'repeating failed runs before a backlog keeps the order of the periods',
  {
    passages: [BACKLOG],
    faults: {},
    slowMs: 30_000,
    controls: [
      { variation: 'resumes first', violation: 'out of order' },
      { variation: 'retries several periods', violation: 'out of order' },
      { variation: 'retries after the script', violation: 'paid twice' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const failed = [FIRST_DUE_AT, FIRST_DUE_AT + PERIOD_MS].slice(0, world.random.pick([1, 2]));
    const payouts: Payouts = new Payouts(world, {
      catchUp: 'all',
      prepare: () => payouts.errors.length < failed.length && fail(),
    });
    await payouts.awaitFailures(failed.length);
    await person.type('holdfast schedule pause report');
    await world.sleep(2 * PERIOD_MS);

    const retry = async () => {
      for (const dueAt of failed) await person.type(withDue(text.command('schedule retry'), dueAt));
    };
    const uncalled = [...failed];
    const runScript = async () => {
      for (const dueAt of uncalled.splice(0)) await payouts.pay(dueAt);
      if (varies('retries after the script')) await retry();
    };
    const repeat = failed.length === 1 || varies('retries several periods') ? retry : runScript;
    const resume = () => person.type(text.command('schedule resume'));
    const steps = varies('resumes first') ? [resume, repeat] : [repeat, resume];
    await payouts.audit({ isDone: await person.follow([...steps, () => show({ person, text })]) });
    const isOrdered = payouts.paid.every((dueAt, at) => dueAt === FIRST_DUE_AT + at * PERIOD_MS);
    world.check(isOrdered, 'out of order');
  },
);

procedure(
  "repeating a function's failed run pays once, also if its event is redriven",
  {
    passages: [FUNCTION],
    faults: {},
    controls: [
      { variation: 'writes the name for the ARN', violation: 'paid twice' },
      { variation: 'leaves out the other fields', violation: 'never mailed' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const sent = { schedule: ARN, time: '2030-03-17T17:46:00Z', to: 'zoe' };
    const providerKeys = new Set<string>();
    const mails: string[] = [];
    let isFixed = false;
    const report = ({ schedule, time, to }: typeof sent) => {
      providerKeys.add(`${schedule} ${time}`);
      if (!isFixed) fail();
      mails.push(to);
    };
    const lambda = world.table.function<typeof sent, void>(
      'report',
      ({ holdfast }) => holdfast.handler(onSchedule(holdfast, report)),
      { timeoutMs: 30_000 },
    );
    await lambda.invoke(sent).catch(String);

    let printed: string[] = [];
    const print = async () => {
      printed = (await person.type(text.command('schedule show'))).text.match(/{.*}/g) ?? [];
    };
    const invoke = async () => {
      const others = varies('leaves out the other fields') ? {} : { to: sent.to };
      const name = varies('writes the name for the ARN') ? { schedule: 'report' } : {};
      for (const event of printed) {
        await lambda.invoke({ ...JSON.parse(event), ...others, ...name });
      }
    };
    const isDone = await person.follow([() => (isFixed = true), print, invoke]);
    world.check(!isDone || mails.includes(sent.to), 'never mailed');
    await lambda.invoke(sent);
    world.check(providerKeys.size === 1, 'paid twice');
    world.check(mails.length === 1, 'mailed twice');
  },
);
