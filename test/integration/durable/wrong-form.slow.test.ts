import type { DurableContext } from '@aws/durable-execution-sdk-js';
import { describe, expect, test } from 'vitest';
import type { Holdfast } from '../../../lib/index.ts';
import { loadLibrary } from '../../mutation/load.ts';
import { HOUR } from './blocks.ts';
import { clock, type Execution, execute, useRunner } from './rig.ts';

useRunner();

const library = await loadLibrary();
const KEPT = { keepMs: 3_600_000 };

type Form = (holdfast: Holdfast, body: () => Promise<unknown>) => Promise<unknown>;

const FORMS: Record<string, Form> = {
  'a lock': (holdfast, body) => holdfast.lock('it').using(body),
  'a semaphore': (holdfast, body) => library.semaphore(holdfast, 'it', { permits: 2 }).using(body),
  'several locks': (holdfast, body) => library.locks(holdfast, ['a', 'b']).using(body),
  'a hold from acquire()': async (holdfast, body) => {
    const hold = await holdfast.lock('it').acquire();
    return body().finally(() => hold.release());
  },
  'a block with await using': async (holdfast, body) => {
    await using _hold = await holdfast.lock('it').acquire();
    return await body();
  },
  'a read lock': (holdfast, body) => library.readWriteLock(holdfast, 'it').read.using(body),
  'a slot': (holdfast, body) => library.slots(holdfast, 'it', { size: 2 }).using(body),
  lead: (holdfast, body) => holdfast.election('it').lead('me', body),
  'a transaction': async (holdfast, body) => {
    const shop = library.transactions(holdfast, { tables: { stock: ['sku'] } });
    return (await shop.transact(body)).value;
  },
  once: (holdfast, body) => library.once(holdfast, 'it', body, KEPT),
};

const ADVICE: Record<string, RegExp> = {
  'a lock': /For a lock, use usingDurably/,
  'a semaphore': /For permits, use usingDurably/,
  'several locks': /nest one usingDurably.* in the order of their names/,
  'a hold from acquire()': /For a lock, use usingDurably/,
  'a block with await using': /For a lock, use usingDurably/,
  'a read lock': /all readers and writers take one ordinary lock/,
  'a slot': /take a permit of a semaphore/,
  lead: /lead and resign within one step/,
  'a transaction': /^(?!.*usingDurably).*within one step, with a key/,
  once: /^(?!.*usingDurably).*once\(\) within one step.*DurableExecutionName/,
};

function run(work: Execution['work'], wrapper: Execution['wrapper'] = 'outside') {
  return execute({ library, engine: new library.MemoryEngine({ clock }), work, wrapper });
}

describe.each(Object.entries(FORMS))('the plain form of %s', (name, form) => {
  const suspensions: Record<string, (context: DurableContext) => PromiseLike<unknown>> = {
    'a wait': (context) => context.wait({ hours: 1 }),
    'a callback': (context) => context.waitForCallback(async () => undefined),
    'the retry of a step': (context) => context.step(() => Promise.reject(new Error('not yet'))),
  };

  test.each(Object.entries(suspensions))('fails the execution at %s', async (_, suspend) => {
    let starts = 0;
    const { error, invocations } = await run((holdfast, context) =>
      form(holdfast, async () => {
        starts += 1;
        await suspend(context);
      }),
    );
    expect(error).toMatch(ADVICE[name] as RegExp);
    expect([starts, invocations]).toEqual([1, 1]);
  });

  test('works inside one step', async () => {
    const { result } = await run(async (holdfast, context) => {
      const value = await context.step(() => form(holdfast, async () => 'done'));
      await context.wait({ hours: 1 });
      return value;
    });
    expect(result).toBe('done');
  });
});

describe('a plain lock around a wait', () => {
  const work: Execution['work'] = (holdfast, context) =>
    holdfast.lock('it').using(() => context.wait({ hours: 1 }));

  test('is told where the wrapper belongs if that stands inside', async () => {
    expect((await run(work, 'inside')).error).toMatch(/around withDurableExecution.*usingDurably/);
  });

  test('is told to add the wrapper if there is none', async () => {
    expect((await run(work, 'none')).error).toContain('holdfast.handler');
  });
});

test('usingDurably works without the wrapper', async () => {
  const { result } = await run(
    (holdfast, context) =>
      library.usingDurably(
        context,
        holdfast.lock('it'),
        async (_, context) => {
          await context.wait({ minutes: 1 });
          return 'done';
        },
        HOUR,
      ),
    'none',
  );
  expect(result).toBe('done');
});
