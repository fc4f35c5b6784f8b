import { type Job, schedule, scheduleControl } from '../../../lib/api/schedule.ts';
import type { Holdfast } from '../../../lib/index.ts';
import type { VirtualEnvironment } from '../../../lib/testing/index.ts';
import { message, row, section } from '../passage.ts';
import type { World } from '../world.ts';
import { procedure } from './procedure.ts';

const PERIOD_MS = 120_000;
const WORK_MS = 30_000;

const STEPS = section(
  'docs/schedules.md#Repeat a failed run',
  `
Holdfast doesn't repeat a run that has thrown an error, or that has ended with \`attempts-exhausted\`. If an extra run of your job does
no harm, fix the cause, and call \`runNow()\`. That run gets a new \`dueAt\`.

If the job derives its period or its idempotency keys from \`dueAt\`, a new \`dueAt\` would repeat effects, such as payments. Run the
job's code yourself instead:

1. Fix the cause of the failure.
2. Pause the job, so that it doesn't run at the same time as your own calls:

   \`\`\`sh
   npx holdfast schedule pause report
   \`\`\`

3. Repeat this command until no run has the outcome \`running\`. Don't wait for a scheduled run whose instance has died, because
   that run restarts only when you resume the job. Do wait for a run from \`runNow()\`, which restarts even during a pause.

   \`\`\`sh
   npx holdfast schedule show report
   \`\`\`

4. In a script, call the job's code with the failed run's \`dueAt\`. The column \`DUE\` shows that time, and \`Date.parse\` converts it.
5. Also call the code for each due time that has passed since the job's last scheduled run, because the job will skip those. In the
   output of step 3, a scheduled run has \`-\` under \`REQUESTED BY\`. **Omit this step if the job has \`catchUp: 'all'\`**, because such a
   job makes up those runs itself.
6. Resume the job. Until you do, no scheduled run starts, and \`schedule check\` doesn't fail.

   \`\`\`sh
   npx holdfast schedule resume report
   \`\`\`

7. Unless the job has \`catchUp: 'all'\`, check whether another due time passed between steps 5 and 6. The command of step 3 shows
   the end of the pause as \`Resumed\`. If one did pass, go back to step 2, and call your code only for the due times that are still missing.
`,
);
const ROW = row(
  'docs/errors.md',
  '`attempts-exhausted`',
  `
| \`attempts-exhausted\` | the process died or lost the lock in every attempt of a scheduled run | follow [the steps for a failed run](schedules.md#repeat-a-failed-run), which pause the job, make up the failed and skipped runs, and resume it |
`,
);
const ERROR = message(
  'the error attempts-exhausted',
  `
AttemptsExhaustedError: schedule 'report', due at {*}: gave up after attempt 2, whose process died
or lost the lock
`,
);

interface Host extends VirtualEnvironment {
  readonly label: string;
}

/** A job that pays for the period of its `dueAt`, with that time as its idempotency key. */
class Payouts {
  /** The processes in which the job's code is running. */
  readonly busy = new Set<Host>();
  readonly finished = new Set<number>();
  readonly #keyOfPeriod = new Map<number, number>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  async run(host: Host, dueAt: number): Promise<void> {
    const period = Math.floor(dueAt / PERIOD_MS);
    this.#world.check(this.busy.size === 0, 'two runs overlap');
    this.#world.check(!this.finished.has(dueAt), 'a finished run repeats');
    this.#world.check((this.#keyOfPeriod.get(period) ?? dueAt) === dueAt, 'paid twice');
    this.#keyOfPeriod.set(period, dueAt);
    this.busy.add(host);
    await host.sleep(WORK_MS);
    this.busy.delete(host);
    this.finished.add(dueAt);
  }

  /** Kills the processes that are running the job, and returns their labels. */
  crash(): string[] {
    const hosts = [...this.busy];
    for (const host of hosts) host.kill();
    this.busy.clear();
    return hosts.map(({ label }) => label);
  }
}

/** Reads `schedule show` by the labels that the steps name. The newest run comes first. */
function parseShown(output: string): { runs: Record<string, string>[]; resumedAt: number } {
  const table = output.split('\n\n').at(-1) ?? '';
  const [header = [], ...rows] = table.split('\n').map((line) => line.split(/ {2,}/));
  const runs = rows.map((cells) => Object.fromEntries(cells.map((cell, at) => [header[at], cell])));
  return { runs, resumedAt: Date.parse(/^Resumed:? +(\S+)/m.exec(output)?.[1] ?? '') };
}

function dueTimes(after: number, until: number): number[] {
  const length = Math.floor((until - after) / PERIOD_MS);
  return Array.from({ length }, (_, index) => after + (index + 1) * PERIOD_MS);
}

procedure(
  'the advice of attempts-exhausted pays for each period once',
  {
    passages: [STEPS, ROW, ERROR],
    faults: {},
    controls: [
      { variation: 'calls runNow', violation: 'paid twice' },
      { variation: 'skips the pause', violation: 'two runs overlap' },
      { variation: 'skips the wait', violation: 'two runs overlap' },
      { variation: 'makes up no due time', violation: 'never paid' },
      { variation: 'ignores catchUp', violation: 'a finished run repeats' },
      { variation: 'never resumes', violation: 'never paid' },
      { variation: 'skips the last check', violation: 'never paid' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const { clock } = world.table;
    const payouts = new Payouts(world);
    const catchUp = world.random.pick(['last', 'none', 'all'] as const);
    const errors: unknown[] = [];
    const options = { catchUp, attempts: 2, onError: (error: unknown) => errors.push(error) };
    const start = (holdfast: Holdfast, job: Job) =>
      schedule(holdfast, 'report', '*/2 * * * *', job, options);
    const boot = (label: string): Host => ({ ...world.process(label), label });
    for (const host of ['a', 'b', 'c', 'd'].map(boot)) {
      start(host.holdfast, (_, dueAt) => payouts.run(host, dueAt));
    }
    const dead: string[] = [];
    while (errors.length === 0) {
      dead.push(...payouts.crash());
      await world.sleep(1_000);
    }
    text.read(ERROR, String(errors[0]));

    const type = (has: string) => person.type(text.command(has));
    const show = async () => parseShown((await type('schedule show')).text);
    const failedAt = Date.parse((await show()).runs[0]?.DUE ?? '');
    const script = boot('script');
    const handled = new Set<number>();
    const callCode = async (times: readonly number[]) => {
      for (const dueAt of times.filter((each) => !handled.has(each))) {
        handled.add(dueAt);
        await payouts.run(script, dueAt);
      }
    };
    const makesUp =
      (catchUp !== 'all' || varies('ignores catchUp')) && !varies('makes up no due time');
    let missing = [failedAt];
    let lastRunAt = failedAt;
    const pause = async () => {
      if (!varies('skips the pause')) await type('schedule pause');
      // A run that dies now shows as running until the pause has ended.
      if (dead.length === options.attempts && world.random.chance(0.5))
        dead.push(...payouts.crash());
    };
    const awaitIdle = async (): Promise<void> => {
      const { runs } = await show();
      lastRunAt = Date.parse(runs.find((run) => run['REQUESTED BY'] === '-')?.DUE ?? '');
      const isBusy = runs.some(
        ({ OUTCOME, BY = '' }) => OUTCOME === 'running' && !dead.includes(BY),
      );
      if (isBusy && !varies('skips the wait')) await world.sleep(10_000).then(awaitIdle);
    };
    const steps = [
      pause,
      awaitIdle,
      () => callCode(missing),
      () => makesUp && callCode(dueTimes(lastRunAt, clock.wallMs())),
      () => varies('never resumes') || type('schedule resume'),
    ];
    const checkAgain = async () => {
      while (makesUp && !varies('skips the last check')) {
        const { resumedAt } = await show();
        missing = dueTimes(lastRunAt, resumedAt).filter((dueAt) => !handled.has(dueAt));
        if (missing.length === 0) return;
        for (const step of steps) await step();
      }
    };
    await world.sleep(world.random.between(0, PERIOD_MS));
    const runNow = () => scheduleControl(script.holdfast, 'report').runNow();
    const isDone = await person.follow(varies('calls runNow') ? [runNow] : [...steps, checkAgain]);
    const wanted = dueTimes(failedAt - PERIOD_MS, clock.wallMs() + PERIOD_MS);
    await world.sleep(3 * PERIOD_MS);
    world.check(!isDone || wanted.every((dueAt) => payouts.finished.has(dueAt)), 'never paid');
  },
);
