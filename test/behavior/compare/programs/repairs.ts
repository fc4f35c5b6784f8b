/** Operators who settle failed work: they repeat a scheduled run, or cancel a key of `once`. */
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { WaitOptions } from '../../../../lib/core/util/option-checks.ts';
import type { Hold } from '../../../../lib/index.ts';
import { type Program, program } from '../program.ts';
import type { Process, World } from '../world.ts';

const LIMITS = {
  spanMaxMs: 3_000,
  callsMax: 2,
  // Most drawn signals and function timeouts would end an operator before the first repair.
  aim: (_, { load, history }) => ({
    load: {
      ...load,
      signalMs: load.signalMs && 5_000 + load.signalMs,
      lambdaMs: load.lambdaMs && 60_000,
    },
    history,
  }),
} as const satisfies Partial<Program>;

const PERIOD_MS = 2_000;
const LEASE_MS = 3_000;

/** Notes how a call ends, because a refusal is one of its ordinary results. */
async function noteEnd(
  { trace }: World,
  what: string,
  calling: Promise<unknown>,
): Promise<unknown> {
  const end = await calling.catch((error) => error);
  trace.note(what, end);
  return end;
}

function decline(): never {
  throw new Error('the work has failed');
}

/** A key's first run, if it has one, and what the operator says about the key. */
interface Payment {
  readonly pay?: (outwaitLease: () => Promise<void>) => unknown;
  readonly isCompleted?: boolean;
  readonly force?: boolean;
}

/** Runs a payment, cancels its key twice, and retries the payment. */
async function cancelPayment(
  world: World,
  { holdfast, clock }: Process,
  [key, { pay, isCompleted = false, force }]: [string, Payment],
  { undoAfterMs, ...wait }: WaitOptions & { readonly undoAfterMs: number },
): Promise<void> {
  const { lib, trace, luck } = world;
  const options = { ...wait, stuckAfterMs: 500, leaseMs: LEASE_MS, keepMs: 60_000 };
  const lateMs = LEASE_MS + luck.between(3_000, 8_000);
  const run = () => pay?.(() => sleep(clock, lateMs));
  if (pay) await noteEnd(world, `${key} pays`, lib.once(holdfast, key, run, options));
  const control = lib.onceControl(holdfast, key);
  const cancel = () =>
    control.cancel({
      ...wait,
      result: { status: 'canceled' },
      undoAfterMs,
      force,
      isCompleted(asked) {
        trace.note(`${asked} is completed`, isCompleted);
        return isCompleted;
      },
      async undo(undone) {
        const hasWorked = luck.chance(0.7);
        trace.note(`${undone} is undone`, hasWorked);
        await sleep(clock, 50);
        if (!hasWorked) throw new Error('the refund has failed');
      },
    });
  await noteEnd(world, `${key} is canceled`, cancel());
  await sleep(clock, lateMs);
  const status = await control.status({ ...wait, content: true });
  trace.note(`${key} shows`, status);
  if (status?.cancellation === 'pending') {
    await noteEnd(world, `${key} is forgotten`, control.forget(wait));
  }
  await noteEnd(world, `${key} is canceled`, cancel());
  const retrying = lib.once(holdfast, key, () => 'repeated', options);
  await noteEnd(world, `${key} is retried`, retrying);
}

/** Cancels all payments side by side, so that a small sample reaches each. Operators share keys. */
function canceling(payments: Readonly<Record<string, Payment>>): Program {
  return program({
    ...LIMITS,
    draw: (dice) => ({ undoAfterMs: dice.chance(0.2) ? 0 : dice.logInteger(200, 10_000) }),
    deploy: (world, { undoAfterMs }) => ({
      start: (process) => (_, wait) =>
        Promise.allSettled(
          Object.entries(payments).map((payment) =>
            cancelPayment(world, process, payment, { ...wait, undoAfterMs }),
          ),
        ),
    }),
  });
}

export const REPAIRS = {
  /** An operator retries several due times, and adds an option after each refusal. */
  retriedRun: program({
    ...LIMITS,
    needsService: true,
    draw: (dice) => ({
      // A job that takes longer than its period always has a due run, which may pass the retry.
      workMs: dice.pick([100, 2.1 * PERIOD_MS]),
      catchUp: dice.chance(0.3) ? ('all' as const) : undefined,
      isPaused: dice.chance(0.3),
      first: dice.pick(['succeeded', 'failed']),
    }),
    deploy: (world, { workMs, catchUp, isPaused, first }) => ({
      start({ holdfast, clock }) {
        const { lib, trace, luck } = world;
        const stuckAfterMs = workMs + 200;
        const job = async (_: Hold, dueAt: number): Promise<void> => {
          const isFixed = world.count(`run of ${dueAt}`) > 1 && luck.chance(0.6);
          const ending = isFixed
            ? 'succeeds'
            : luck.pick(['succeeds', 'throws', 'throws', 'stalls']);
          trace.note(`job ${ending}`, dueAt);
          await sleep(clock, ending === 'stalls' ? stuckAfterMs + 100 : workMs);
          if (ending === 'throws') decline();
        };
        lib.schedule(holdfast, 'report', `@every ${PERIOD_MS / 1_000}s`, job, {
          catchUp,
          stuckAfterMs,
        });
        const control = lib.scheduleControl(holdfast, 'report');
        return async ({ id }, wait) => {
          const retry = async (what: string, dueAt: number): Promise<void> => {
            for (const risk of [{}, { force: true }, { again: true }]) {
              const calling = control.retry(dueAt, { ...wait, ...risk, by: id });
              const title = `retries ${what} with ${JSON.stringify(risk)}`;
              const end = await noteEnd(world, title, calling);
              if ((end as { code?: string }).code !== 'invalid-argument') return;
            }
          };
          await sleep(clock, 4 * PERIOD_MS);
          if (isPaused) await control.pause(wait);
          // The first retry is the likeliest to be accepted, because a job has one at a time.
          for (const wanted of [first, 'failed', 'running']) {
            const runs = await control.history(wait);
            const found = runs.find(({ outcome }) => outcome === wanted);
            const oldest = runs.at(-1);
            if (found) await retry(wanted, found.dueAt);
            else if (oldest) await retry('unrecorded', oldest.dueAt - PERIOD_MS);
            await sleep(clock, PERIOD_MS);
          }
          if (isPaused) await control.resume(wait);
          await sleep(clock, 1_500 + 6 * workMs);
          return control.status(wait);
        };
      },
    }),
  }),
  canceledKey: canceling({
    failed: { pay: decline },
    paid: { pay: () => 'paid' },
    completed: { pay: decline, isCompleted: true },
    // The key under which a copied cancel function keeps an open refund of `paid`.
    'paid/cancel/"paid"': { pay: decline },
    unknown: {},
    forced: { force: true },
  }),
  /** A stuck run ends after its lease, when its key may have been canceled. */
  canceledLateRun: canceling({
    'late-success': { pay: (outwaitLease) => outwaitLease().then(() => 'paid') },
    'late-throw': { pay: (outwaitLease) => outwaitLease().then(decline) },
  }),
};
