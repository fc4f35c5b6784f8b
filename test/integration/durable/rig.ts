/** Runs durable functions under AWS's local runner, in processes that can crash. */
import {
  type DurableContext,
  type DurableExecutionClient,
  type DurableExecutionConfig,
  type DurableExecutionInvocationInput,
  withDurableExecution,
} from '@aws/durable-execution-sdk-js';
import { LocalDurableTestRunner } from '@aws/durable-execution-sdk-js-testing';
import type { Context } from 'aws-lambda';
import { afterAll, beforeAll } from 'vitest';
import type { Engine } from '../../../lib/core/table/engine.ts';
import { type Clock, systemClock } from '../../../lib/core/util/clock.ts';
import type { Holdfast } from '../../../lib/index.ts';
import { intercept } from '../../../lib/testing/index.ts';
import type { Library } from '../../mutation/load.ts';

export function useRunner(): void {
  beforeAll(() => LocalDurableTestRunner.setupTestEnvironment({ skipTime: true }));
  afterAll(() => LocalDurableTestRunner.teardownTestEnvironment());
}

const START_MS = Date.UTC(2026, 0, 5);
let skippedMs = 0;

/** Lets time pass in a running invocation. */
export function skip(durationMs: number): void {
  skippedMs += durationMs;
}

/**
 * Time of the table and the processes. It passes only while an execution is suspended. The runner
 * moves the global clocks too, but doesn't add up its waits. No timer is needed without faults.
 */
export const clock: Clock = {
  monotonicMs: () => skippedMs,
  wallMs: () => START_MS + skippedMs,
  startTimer: (delayMs, callback) =>
    delayMs > 0 ? { cancel: () => undefined } : systemClock.startTimer(0, callback),
};

export interface Execution {
  readonly library: Library;
  readonly engine: Engine;
  readonly label?: string;
  readonly work: (holdfast: Holdfast, context: DurableContext) => Promise<unknown>;
  /** Where `holdfast.handler` stands. @default 'outside' */
  readonly wrapper?: 'outside' | 'inside' | 'none';
  readonly config?: DurableExecutionConfig;
  /** The function that `context.invoke('worker')` calls. */
  readonly worker?: () => Promise<unknown>;
  /** Runs before each invocation. */
  readonly beforeInvocation?: (number: number) => unknown;
  /** Asked before and after each request, to the table or for a checkpoint. */
  readonly crashesAt?: (point: string) => boolean;
}

export interface Ending {
  readonly result?: unknown;
  readonly error?: string | undefined;
  readonly invocations: number;
}

type Input = DurableExecutionInvocationInput & { durableExecutionClient: DurableExecutionClient };
type Operation = Input['InitialExecutionState']['Operations'][number];

/** Runs one execution to its end. Each invocation gets a new process. */
export async function execute(execution: Execution): Promise<Ending> {
  let invocations = 0;
  let waitMs = 0;
  const handlerFunction = async (event: DurableExecutionInvocationInput, context: Context) => {
    invocations += 1;
    await execution.beforeInvocation?.(invocations - 1);
    skippedMs += waitMs;
    const history = new History(event as Input);
    // Lambda invokes again after a crash. The runner would give up.
    while (true) {
      const output = await invoke(execution, history, context);
      await history.settled;
      waitMs = history.waitMs;
      if (output !== 'crashed') return output;
    }
  };
  try {
    const runner = new LocalDurableTestRunner({ handlerFunction });
    if (execution.worker !== undefined) runner.registerFunction('worker', execution.worker);
    const ended = await runner.run({ payload: {} });
    if (ended.getStatus() === 'SUCCEEDED') return { result: ended.getResult(), invocations };
    return { error: ended.getError().errorMessage, invocations };
  } catch (error) {
    return { error: `${(error as Error).message ?? JSON.stringify(error)}`, invocations };
  }
}

/** What the service has recorded, as the input of the next invocation. */
class History {
  readonly #input: Input;
  readonly #operations = new Map<unknown, Operation>();
  #token: string;
  /** The longest wait that was begun. */
  waitMs = 0;
  settled: Promise<unknown> = Promise.resolve();

  constructor(input: Input) {
    this.#input = input;
    this.#token = input.CheckpointToken;
    for (const each of input.InitialExecutionState.Operations) this.#operations.set(each.Id, each);
  }

  get event(): DurableExecutionInvocationInput {
    return {
      DurableExecutionArn: this.#input.DurableExecutionArn,
      CheckpointToken: this.#token,
      InitialExecutionState: {
        Operations: [...this.#operations.values()].filter((each) => !this.#isOmitted(each)),
      },
    };
  }

  /** Lambda omits what is inside an ended context. The runner lists everything. */
  #isOmitted({ ParentId }: Operation): boolean {
    const parent = this.#operations.get(ParentId);
    if (parent?.Type !== 'CONTEXT') return false;
    const hides = parent.Status !== 'STARTED' && !parent.ContextDetails?.ReplayChildren;
    return hides || this.#isOmitted(parent);
  }

  connect(around: Around): DurableExecutionClient {
    const service = this.#input.durableExecutionClient;
    const record: DurableExecutionClient['checkpoint'] = async (request) => {
      const response = await service.checkpoint(request);
      for (const { WaitOptions, StepOptions } of request.Updates ?? []) {
        const seconds = WaitOptions?.WaitSeconds ?? StepOptions?.NextAttemptDelaySeconds ?? 0;
        this.waitMs = Math.max(this.waitMs, 1_000 * seconds);
      }
      this.#token = response.CheckpointToken ?? this.#token;
      // The runner ends each wait at once. An invocation that heard of it would not suspend.
      const Operations = (response.NewExecutionState?.Operations ?? []).filter(
        ({ Type, Status }) => Status !== 'READY' && !(Type === 'WAIT' && Status === 'SUCCEEDED'),
      );
      for (const each of Operations) this.#operations.set(each.Id, each);
      return { ...response, NewExecutionState: { Operations } };
    };
    return {
      getExecutionState: (request) => service.getExecutionState(request),
      checkpoint: (request) => {
        const updates = request.Updates?.map(({ Action, Name }) => `${Action} ${Name}`);
        return around(`checkpoint ${updates?.join(', ')}`, () => {
          const response = record(request);
          this.settled = response;
          return response;
        });
      },
    };
  }
}

type Around = <Response>(name: string, request: () => Promise<Response>) => Promise<Response>;

async function invoke(execution: Execution, history: History, context: Context) {
  const { library, engine, label = 'function', work, wrapper = 'outside', crashesAt } = execution;
  const crash = new AbortController();
  const pass = async (point: string) => {
    if (!crash.signal.aborted && crashesAt?.(point)) crash.abort();
    if (crash.signal.aborted) await new Promise(() => undefined);
  };
  const around: Around = async (name, request) => {
    await pass(`before ${name}`);
    const response = await request();
    await pass(`after ${name}`);
    return response;
  };
  const holdfast = new library.Holdfast({
    engine: intercept(engine, ({ operation }, next) => around(operation, next)),
    clock,
    label,
    mode: 'lambda',
  });
  const own = (_: unknown, durable: DurableContext) => work(holdfast, durable);
  const durable = withDurableExecution(
    wrapper === 'inside' ? (holdfast.handler(own as never) as typeof own) : own,
    { ...execution.config, durableExecutionClient: history.connect(around) },
  );
  const handler = wrapper === 'outside' ? holdfast.handler(durable) : durable;
  const crashed = new Promise<'crashed'>((resolve) => {
    crash.signal.addEventListener('abort', () => resolve('crashed'));
  });
  return Promise.race([crashed, handler(history.event, context)]);
}
