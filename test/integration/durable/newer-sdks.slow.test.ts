/** What the durable SDK does in releases that AWS's test runner doesn't accept yet. */
import { createRequire } from 'node:module';
import type { DurableContext } from '@aws/durable-execution-sdk-js';
import { describe, expect, test } from 'vitest';
import type { Holdfast } from '../../../lib/index.ts';
import type { DurableContextLike } from '../../../lib/integrations/durable/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { allowWarning } from '../../support/stage/warnings.ts';
import { forever, HOUR } from './blocks.ts';

const require = createRequire(import.meta.url);
const {
  withDurableExecution,
}: typeof import('@aws/durable-execution-sdk-js') = require('durable-sdk-2.6');

type Workflow = (holdfast: Holdfast, context: DurableContext, work: Work) => Promise<unknown>;
type Work = () => Promise<unknown>;

const EXECUTION = { Id: 'e', Type: 'EXECUTION', Status: 'STARTED', ExecutionDetails: {} };
const EVENT = {
  DurableExecutionArn: 'arn',
  CheckpointToken: 'first',
  InitialExecutionState: { Operations: [EXECUTION] },
};

/**
 * Runs one invocation, which an operator pauses once `work` has begun: Lambda then answers a
 * checkpoint without a token. Returns the response, and whether the lock `it` is held afterwards.
 */
async function pause(library: Library, workflow: Workflow, workMs = 20) {
  const engine = new library.MemoryEngine();
  const holdfast = new library.Holdfast({ engine, mode: 'lambda', closeTimeoutMs: 300 });
  const begun = Promise.withResolvers<void>();
  const work = () => {
    begun.resolve();
    return workMs === Infinity ? forever() : new Promise((done) => setTimeout(done, workMs));
  };
  const durableExecutionClient = {
    getExecutionState: async () => ({ Operations: [] }),
    checkpoint: () => begun.promise.then(() => ({ NewExecutionState: { Operations: [] } })),
  };
  const durable = withDurableExecution((_, context) => workflow(holdfast, context, work), {
    durableExecutionClient,
  });
  const context = { awsRequestId: 'r', getRemainingTimeInMillis: () => 60_000 };
  const { Status } = await holdfast.handler(durable)(EVENT as never, context as never);
  const isHeld = await new library.Holdfast({ engine, mode: 'service' }).lock('it').isHeld();
  return { Status, isHeld };
}

describe("an operator's pause", async () => {
  const library = await loadLibrary();
  const FORMS = {
    using: (holdfast, work) => holdfast.lock('it').using(work),
    'await using': async (holdfast, work) => {
      await using _hold = await holdfast.lock('it').acquire();
      await work();
    },
    once: (holdfast, work) => library.once(holdfast, 'it', work, { keepMs: 3_600_000 }),
    'a transaction': (holdfast, work) =>
      library.transactions(holdfast, { tables: { stock: ['sku'] } }).transact(work),
    'acquire()': async (holdfast, work) => {
      const hold = await holdfast.lock('it').acquire();
      await work().finally(() => hold.release());
    },
  } satisfies Record<string, (holdfast: Holdfast, work: Work) => Promise<unknown>>;
  const inStep =
    (form: (typeof FORMS)[keyof typeof FORMS]): Workflow =>
    (holdfast, context, work) =>
      context.step(async () => form(holdfast, work));

  test.each(Object.entries(FORMS))('suspends a step that is in %s', async (_, form) => {
    allowWarning('HOLDFAST_RETURNED_AFTER_ABORT');
    expect(await pause(library, inStep(form))).toEqual({ Status: 'PENDING', isHeld: false });
  });

  guarantee(
    'suspends a step that outlasts the wrapper, and leaves its lock to the lease',
    { without: { 'pause-fails-the-execution': 'isSuspended' } },
    async (library) => {
      allowWarning('HOLDFAST_STILL_RUNNING');
      const { Status, isHeld } = await pause(library, inStep(FORMS.using), Infinity);
      return { isSuspended: Status === 'PENDING', isHeld };
    },
  );

  guarantee(
    'fails an execution that has a plain lock around its step',
    { without: 'child-context-counts-as-a-step' },
    async (library) => {
      allowWarning('HOLDFAST_STILL_RUNNING');
      const workflow: Workflow = (holdfast, context, work) =>
        context.runInChildContext((child) => holdfast.lock('it').using(() => child.step(work)));
      return (await pause(library, workflow)).Status === 'FAILED';
    },
  );

  test('fails an execution that keeps a hold for a later step', async () => {
    const workflow: Workflow = (holdfast, context, work) =>
      context.step(async () => {
        await holdfast.lock('it').acquire();
        await work();
      });
    expect(await pause(library, workflow)).toEqual({ Status: 'FAILED', isHeld: false });
  });
});

/**
 * From version 3.3 on, the SDK suspends an execution that has been idle for one iteration of the
 * event loop.
 */
function createEagerSdk() {
  const suspension = Promise.withResolvers<'suspended'>();
  let operations = 0;
  let idleCheck: NodeJS.Immediate | undefined;
  const record = async <Result>(work: () => Promise<Result>): Promise<Result> => {
    operations += 1;
    clearImmediate(idleCheck);
    const result = await work();
    await new Promise(setImmediate);
    operations -= 1;
    if (operations === 0) idleCheck = setImmediate(suspension.resolve, 'suspended');
    return result;
  };
  const context: DurableContextLike = {
    step: (_, work) => record(work),
    runInChildContext: (_, work) => work(context).then((result) => record(async () => result)),
  };
  return { context, suspended: suspension.promise };
}

guarantee(
  'each of many blocks ends before an eager SDK suspends',
  { without: 'durable-block-idles-for-a-turn' },
  async (library) => {
    const holdfast = new library.Holdfast({ engine: new library.MemoryEngine(), mode: 'lambda' });
    const body = async (_: unknown, child: DurableContextLike) =>
      child.step('work', async () => 'done');
    for (let count = 0; count < 300; count += 1) {
      const { context, suspended } = createEagerSdk();
      const block = library.usingDurably(context, holdfast.lock('it'), body, HOUR);
      if ((await Promise.race([block, suspended])) === 'suspended') return false;
    }
    return true;
  },
);
