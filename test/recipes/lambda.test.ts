import { InvocationError } from '../../lib/testing/index.ts';
import { promise } from './promise.ts';

interface Batch {
  readonly pages: readonly string[];
}

type Handler = (event: Batch, context: never) => Promise<Batch>;

const isTimeout = (error: unknown) =>
  error instanceof InvocationError && error.reason === 'timed-out';

promise<Handler>(
  'a handler that checks its remaining time reports its undone pages before the timeout',
  {
    names: ['handler', 'RESERVE_MS'],
    controls: [
      {
        find: ' && context.getRemainingTimeInMillis() > RESERVE_MS',
        replace: '',
        violation: 'timed out',
      },
      { find: 'pages: undone', replace: 'pages: undone.slice(1)', violation: 'page lost' },
    ],
  },
  async (world, recipe) => {
    const invoke = world.functions(({ holdfast, sleep }) => {
      let steps = 0;
      // Each step takes two seconds, so that a batch needs more than one invocation.
      const setTimeout = async (_ms: number, _value: unknown, options: { signal: AbortSignal }) => {
        await sleep(2_000, options.signal);
        options.signal.throwIfAborted();
        steps += 1;
      };
      const handler = recipe({ holdfast }, { 'node:timers/promises': { setTimeout } });
      return async (event: Batch, context: never) => {
        steps = 0;
        const { pages } = await handler(event, context);
        world.check(steps + pages.length === event.pages.length, 'page lost');
      };
    });
    const pages = Array.from({ length: 20 }, (_, index) => `${index}`);
    const send = () =>
      invoke({ pages }).catch((error: unknown) => {
        if (!isTimeout(error)) throw error;
        world.check(false, 'timed out');
      });
    await world.callers(2, 30_000, () => world.deliver(send));
  },
);

promise<Handler>(
  'a handler whose last step hangs fails before the timeout',
  {
    names: ['handler', 'RESERVE_MS'],
    faults: {},
    controls: [
      { find: ', { stuckAfterMs: STEP_MS }', replace: '', violation: 'timed out' },
      { find: 'hold.reportProgress();', replace: '', violation: 'a healthy step fails' },
    ],
  },
  async (world, recipe) => {
    let steps = 0;
    // The third step begins just before the reserve.
    const setTimeout = () => {
      steps += 1;
      return steps < 3 ? world.sleep(2_900) : new Promise(() => {});
    };
    const indexer = world.table.function<Batch, unknown>(
      'indexer',
      ({ holdfast }) => {
        const handler = recipe({ holdfast }, { 'node:timers/promises': { setTimeout } });
        return (event, context) => handler(event, context as never);
      },
      { timeoutMs: 12_000 },
    );
    const pages = ['a', 'b', 'c'];
    const error = await indexer.invoke({ pages }).catch((thrown: unknown) => thrown);
    world.check(!isTimeout(error), 'timed out');
    world.check(steps === 3, 'a healthy step fails');
  },
);
