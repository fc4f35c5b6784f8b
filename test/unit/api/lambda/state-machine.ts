/** Runs the state machine of the manual on virtual functions that crash and fail. */
import { readFileSync } from 'node:fs';
import * as recipes from '../../../../lib/api/recipes.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import {
  SeededRandom,
  type VirtualFunction,
  type VirtualTable,
} from '../../../../lib/testing/index.ts';
import { type Clock, sleep } from '../../../../lib/util/clock.ts';

interface Data {
  /** Number of attempts at the scan that crash. */
  readonly crashes: number;
  readonly permit?: recipes.ExportedPermits;
}

interface State {
  readonly Type: 'Task' | 'Fail';
  readonly Resource: string;
  readonly ResultPath: string | null;
  readonly Retry: readonly {
    ErrorEquals: string[];
    IntervalSeconds: number;
    MaxAttempts: number;
    MaxDelaySeconds?: number;
    JitterStrategy?: 'FULL';
  }[];
  readonly Catch?: readonly { Next: string }[];
  readonly Next?: string;
}

/** What Step Functions itself needs. */
interface Service {
  readonly clock: Clock;
  readonly random: SeededRandom;
}

const [, json = ''] = /```json(.*?)```/s.exec(readFileSync('docs/step-functions.md', 'utf8')) ?? [];
const MACHINE: { StartAt: string; States: Record<string, State> } = JSON.parse(json);

async function withRetries(
  { clock, random }: Service,
  { Retry }: State,
  task: () => Promise<unknown>,
) {
  const retriers = Retry.map((retrier) => ({ ...retrier, used: 0 }));
  while (true) {
    try {
      return await task();
    } catch (error) {
      const names = ['States.ALL', (error as Error).name];
      const retrier = retriers.find(({ ErrorEquals }) =>
        ErrorEquals.some((name) => names.includes(name)),
      );
      if (retrier === undefined || retrier.used === retrier.MaxAttempts) throw error;
      const seconds = retrier.IntervalSeconds * 2 ** retrier.used++;
      const delayMs = 1_000 * Math.min(seconds, retrier.MaxDelaySeconds ?? seconds);
      await sleep(clock, retrier.JitterStrategy ? random.between(0, delayMs) : delayMs);
    }
  }
}

/** Returns true if the execution succeeds, and false if it reaches a `Fail` state. */
async function execute(service: Service, functions: readonly VirtualFunction<Data>[], input: Data) {
  let data = input;
  for (let name: string | undefined = MACHINE.StartAt; name !== undefined; ) {
    const state = MACHINE.States[name] as State;
    if (state.Type === 'Fail') return false;
    const fn = functions.find((each) =>
      state.Resource.includes(each.name),
    ) as VirtualFunction<Data>;
    try {
      const result = await withRetries(service, state, () => fn.invoke(data));
      if (state.ResultPath) data = { ...data, [state.ResultPath.slice(2)]: result };
      name = state.Next;
    } catch (error) {
      name = state.Catch?.[0]?.Next;
      if (name === undefined) throw error;
    }
  }
  return true;
}

/** Starts one execution for each input, all at once. */
export async function runExecutions(table: VirtualTable, permits: number, inputs: readonly Data[]) {
  const scans = (holdfast: Holdfast) => recipes.semaphore(holdfast, 'scans', { permits });
  const attempts = new Map<string, number>();
  const scanning = { now: 0, most: 0 };
  const acquire = table.function<Data>('acquire', ({ holdfast }) =>
    holdfast.handler(async () => {
      const attempt = await scans(holdfast).tryAcquire();
      if (!attempt.acquired) throw Object.assign(new Error(), { name: 'Busy' });
      return recipes.exportHold(attempt.hold, { leaseMs: 3_600_000 });
    }),
  );
  const scan = table.function<Data>(
    'scan',
    (environment) =>
      environment.holdfast.handler(async (data) => {
        const { permit, crashes } = data as Required<Data>;
        await recipes.adopt(environment.holdfast, permit, { repeatable: true });
        scanning.most = Math.max(scanning.most, ++scanning.now);
        await environment.sleep(30_000);
        scanning.now -= 1;
        const before = attempts.get(permit.id) ?? 0;
        attempts.set(permit.id, before + 1);
        if (before < crashes) environment.kill();
      }),
    { timeoutMs: 60_000 },
  );
  const release = table.function<Data>('release', ({ holdfast }) =>
    holdfast.handler((data) => recipes.releaseExport(holdfast, (data as Required<Data>).permit)),
  );
  const service = { clock: table.clock, random: new SeededRandom('jitter') };
  const executions = inputs.map((input) => execute(service, [acquire, scan, release], input));
  const results = await table.clock.run(Promise.all(executions));
  const { free } = await table.clock.run(scans(table.process('observer').holdfast).explain());
  return { results, mostScanning: scanning.most, free };
}
