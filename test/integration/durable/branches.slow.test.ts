import type { DurableContext } from '@aws/durable-execution-sdk-js';
import { describe, expect, test, vi } from 'vitest';
import type { Holdfast } from '../../../lib/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';
import {
  type Body,
  type Branch,
  fail,
  failLater,
  forever,
  HOUR,
  NO_RETRY,
  open,
} from './blocks.ts';
import { type Execution, skip, useRunner } from './rig.ts';

useRunner();

const POLL = {
  initialState: 0,
  waitStrategy: () => ({ shouldContinue: true, delay: { minutes: 5 } }),
};

type Use = (context: DurableContext, branch: Branch, name?: string) => Promise<unknown>;

function bindUse(library: Library, holdfast: Holdfast): Use {
  return (context, branch, name = 'it') =>
    library.usingDurably(context, holdfast.lock(name), (_, context) => branch(context), HOUR);
}

/** A step that takes longer than a release would, and reports whether the lock was held to its end. */
function createSlowStep(lock: ReturnType<typeof open>['lock']) {
  const { promise: wasHeld, resolve: report } = Promise.withResolvers<boolean>();
  const work = async () => {
    const isHeld = async () => (await lock.explain()).holders.length > 0;
    for (let turns = 0; turns < 60 && (await isHeld()); turns++) {
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    report(await isHeld());
  };
  return { work, wasHeld };
}

type Shape = (context: DurableContext, work: () => Promise<void>) => PromiseLike<unknown>;

const SHAPES: Record<string, Shape> = {
  'Promise.all': (context, work) => Promise.all([context.step(work), fail(context)]),
  map: (context, work) =>
    context.map([0, 1], (child, number) => (number === 0 ? child.step(work) : fail(child))),
  parallel: (context, work) =>
    context.parallel([{ name: 'slow', func: (child) => child.step(work) }, fail]),
  'a forgotten await': async (context, work) => void context.step(work),
};

async function keepsLockFor(library: Library, shape: Shape): Promise<boolean> {
  const { block, lock } = open(library);
  const { work, wasHeld } = createSlowStep(lock);
  await block(async (_, context) => void (await shape(context, work)));
  expect((await lock.explain()).holders).toEqual([]);
  return wasHeld;
}

describe('a block whose function leaves a step running', async () => {
  const library = await loadLibrary();

  guarantee('keeps its lock', { without: 'durable-releases-under-a-step' }, (library) =>
    keepsLockFor(library, SHAPES['Promise.all'] as Shape),
  );

  test.each(Object.entries(SHAPES).slice(1))('waits for it after %s', async (_, shape) => {
    expect(await keepsLockFor(library, shape)).toBe(true);
  });

  test('runs no later step without the lock, and lets the execution suspend', async () => {
    const { run, lock } = open(library);
    const { work } = createSlowStep(lock);
    const heldAtNext: number[] = [];
    const branch: Branch = async (context) => {
      await context.step(work);
      await context.step(async () => heldAtNext.push((await lock.explain()).holders.length));
    };
    const { result } = await run(async (holdfast, context) => {
      const body = (_: unknown, child: DurableContext) => Promise.all([branch(child), fail(child)]);
      await library.usingDurably(context, holdfast.lock('it'), body, HOUR).catch(() => undefined);
      await context.wait({ minutes: 1 });
      return 'done';
    });
    expect([result, heldAtNext.includes(0)]).toEqual(['done', false]);
  });
});

guarantee(
  'no step begins after the lease, even in the same invocation',
  { without: 'durable-step-begins-after-the-lease' },
  async (library) => {
    let hasWritten = false;
    const { result } = await open(library).block(async (_, context) => {
      await context.step(async () => skip(3_600_000));
      await context.step(async () => {
        hasWritten = true;
      });
    });
    expect(result).toMatchObject({ code: 'hold-ended', reason: 'expired' });
    return !hasWritten;
  },
);

describe('a function that a block invokes', async () => {
  const library = await loadLibrary();

  guarantee(
    'keeps the lock until it ends',
    {
      without: {
        'durable-releases-under-an-invoke': 'isHeldDuringWork',
        'durable-block-ends-before-its-invoke': 'isFreedAfterwards',
      },
    },
    async (library) => {
      const { block, lock } = open(library);
      const { work: worker, wasHeld } = createSlowStep(lock);
      const body: Body = (_, context) => Promise.all([context.invoke('worker', {}), fail(context)]);
      await block(body, {}, { worker });
      const { holders } = await lock.explain();
      return { isHeldDuringWork: await wasHeld, isFreedAfterwards: holders.length === 0 };
    },
  );

  const invoke: Branch = (context) => context.invoke('worker', {});
  const NESTED: Record<string, Branch> = {
    'a child context that fails': (context) =>
      context.runInChildContext((child) => Promise.all([invoke(child), fail(child)])),
    'a map beside a failure': (context) => Promise.all([context.map([0], invoke), fail(context)]),
  };

  test.each(Object.entries(NESTED))('keeps it from %s', async (_, branch) => {
    const { block, lock } = open(library);
    const { work: worker, wasHeld } = createSlowStep(lock);
    await block((_, context) => branch(context), {}, { worker });
    expect([await wasHeld, (await lock.explain()).holders]).toEqual([true, []]);
  });

  test('leaves the lock to its lease once the SDK has dropped it with its map', async () => {
    const warnings = captureWarnings();
    const { block, lock } = open(library);
    const body: Body = async (_, context) => (await context.parallel([invoke, fail])).status;
    const { result } = await block(body, {}, { worker: forever });
    expect([result, warnings]).toEqual(['FAILED', [expect.stringContaining('until its lease')]]);
    expect((await lock.explain()).holders).toHaveLength(1);
  });

  /** Branches that invoke, beside one that fails as soon as the execution has resumed. */
  const RESUMED: Record<string, (use: Use, context: DurableContext) => Promise<unknown>> = {
    'the execution': (use, context) => Promise.all([use(context, invoke), failLater(context)]),
    'an outer block': (use, context) =>
      use(context, (context) => Promise.all([use(context, invoke, 'inner'), failLater(context)])),
  };

  for (const [what, program] of Object.entries(RESUMED)) {
    guarantee(
      `keeps the lock if ${what} fails before the replay has reached it`,
      { without: 'durable-forgets-earlier-invokes' },
      async (library) => {
        captureWarnings();
        const { run, lock } = open(library);
        const work: Execution['work'] = (holdfast, context) =>
          program(bindUse(library, holdfast), context);
        expect((await run(work, { worker: forever })).error).toBe('no');
        return (await lock.explain()).holders.length === 1;
      },
    );
  }

  guarantee(
    'keeps the lock if the replay has reached only one that has finished',
    { without: 'durable-finished-invoke-hides-an-open-one' },
    async (library) => {
      captureWarnings();
      const { run, lock } = open(library);
      const worker = vi.fn<() => Promise<unknown>>(forever).mockResolvedValueOnce('done');
      const work: Execution['work'] = (holdfast, context) => {
        const use = bindUse(library, holdfast);
        return use(context, async (context) => {
          await invoke(context);
          await Promise.all([use(context, invoke, 'inner'), failLater(context)]);
        });
      };
      expect((await run(work, { worker })).error).toBe('no');
      return (await lock.explain()).holders.length === 1;
    },
  );

  test('does not keep the lock of a block beside it', async () => {
    const { run, lock } = open(library);
    const wait: Branch = (context) => context.waitForCondition(async () => 0, POLL);
    const work: Execution['work'] = (holdfast, context) =>
      Promise.all([bindUse(library, holdfast)(context, wait), invoke(context), failLater(context)]);
    expect((await run(work, { worker: forever })).error).toBe('no');
    expect((await lock.explain()).holders).toEqual([]);
  });

  test('is not called after the lease', async () => {
    const worker = vi.fn(async () => 'written');
    const body: Body = async (_, context) => {
      await context.step(async () => skip(3_600_000));
      await context.invoke('worker', {});
    };
    const { result } = await open(library).block(body, {}, { worker });
    expect(result).toMatchObject({ code: 'hold-ended', reason: 'expired' });
    expect(worker).not.toHaveBeenCalled();
  });

  test('is replayed after the lease if its block has finished', async () => {
    const work: Execution['work'] = async (holdfast, context) => {
      const value = await library.usingDurably(
        context,
        holdfast.lock('it'),
        (_, context) => context.invoke('worker', {}),
        HOUR,
      );
      await context.wait({ hours: 2 });
      return value;
    };
    const config = { pluginsConfig: { childOperationsDepth: Infinity } };
    const { result } = await open(library).run(work, { config, worker: async () => 'done' });
    expect(result).toBe('done');
  });

  test('leaves the lock to its lease if the execution ends first', async () => {
    const { run, lock } = open(library);
    const work: Execution['work'] = (holdfast, context) =>
      new Promise((_, reject) => {
        void library.usingDurably(
          context,
          holdfast.lock('it'),
          (_, context) =>
            Promise.all([
              context.invoke('worker', {}),
              context.step(async () => reject(new Error('no'))),
            ]),
          HOUR,
        );
      });
    const { error } = await run(work, { worker: () => new Promise(() => {}) });
    expect([error, (await lock.explain()).holders.length]).toEqual(['no', 1]);
  });
});

const CALLBACKS: Record<string, Branch> = {
  waitForCallback: (context) => context.waitForCallback(async () => undefined),
  createCallback: async (context) => (await context.createCallback())[0],
};

for (const [method, wait] of Object.entries(CALLBACKS)) {
  guarantee(
    `a block that ends during ${method}() leaves its lock to the lease`,
    { without: 'durable-releases-under-a-callback' },
    async (library) => {
      captureWarnings();
      const { block, lock } = open(library);
      const { work } = createSlowStep(lock);
      await block((_, context) => Promise.race([wait(context), context.step(work)]));
      return (await lock.explain()).holders.length === 1;
    },
  );
}

test('a block that fails before it awaits its callback leaves its lock to the lease', async () => {
  captureWarnings();
  const { block, lock } = open(await loadLibrary());
  await block(async (_, context) => {
    const [result] = await context.createCallback();
    await fail(context);
    await result;
  });
  expect((await lock.explain()).holders).toHaveLength(1);
});

guarantee(
  'a block leaves its lock to the lease if the SDK has forgotten its open callback',
  { without: 'durable-forgotten-callback-counts-as-ended' },
  async (library) => {
    captureWarnings();
    const { run, lock } = open(library);
    // The SDK forgets the callback at the next checkpoint, while it serializes the body's result.
    const defaultSerdes = {
      async serialize(value: unknown) {
        if (value === 'slow') await new Promise((resolve) => setTimeout(resolve, 100));
        return JSON.stringify(value);
      },
      deserialize: async (text?: string) => text && JSON.parse(text),
    };
    await run((holdfast, context) => {
      context.configureSerdes({ defaultSerdes });
      return bindUse(library, holdfast)(context, async (context) => {
        await context.createCallback();
        void context.wait({ minutes: 1 });
        return 'slow';
      });
    });
    return (await lock.explain()).holders.length === 1;
  },
);

test('a block finds its open callback in a record whose results are encoded', async () => {
  captureWarnings();
  const library = await loadLibrary();
  const { run, lock } = open(library);
  const defaultSerdes = {
    serialize: async (value: unknown) => btoa(JSON.stringify([value])),
    deserialize: async (text = btoa('[]')) => JSON.parse(atob(text))[0] ?? undefined,
  };
  const race: Branch = (context) =>
    Promise.race([context.waitForCallback(async () => undefined), context.wait({ minutes: 1 })]);
  const { result } = await run((holdfast, context) => {
    context.configureSerdes({ defaultSerdes });
    return bindUse(library, holdfast)(context, async (context) => {
      await context.runInChildContext(race);
      return context.wait({ minutes: 1 }).then(() => 'done');
    });
  });
  expect([result, (await lock.explain()).holders.length]).toEqual(['done', 1]);
});

test('a block frees its lock after the submitter of a callback has failed', async () => {
  const { block, lock } = open(await loadLibrary());
  const submit = () => Promise.reject(new Error('no'));
  const { result } = await block(async (_, context) => {
    await context
      .runInChildContext((child) => child.waitForCallback(submit, NO_RETRY))
      .catch(String);
    return context.wait({ minutes: 1 }).then(() => 'done');
  });
  expect([result, (await lock.explain()).holders]).toEqual(['done', []]);
});

guarantee(
  'a block keeps its lock under a transaction that has lost a race in its step',
  { without: 'durable-releases-under-a-transaction' },
  async (library) => {
    const { run, lock } = open(library);
    const { work, wasHeld } = createSlowStep(lock);
    await run((holdfast, context) => {
      const bank = library.transactions(holdfast, { tables: { accounts: ['id'] } });
      const race = () => Promise.race([bank.transact(work), 'too late']);
      return bindUse(library, holdfast)(context, (context) => context.step(race));
    });
    expect((await lock.explain()).holders).toEqual([]);
    return wasHeld;
  },
);

describe('an execution that ends before its block', async () => {
  const library = await loadLibrary();

  test('frees the lock when the running step is over', async () => {
    const { run, lock } = open(library);
    const { work, wasHeld } = createSlowStep(lock);
    const { error } = await run((holdfast, context) => {
      return new Promise((_, reject) => {
        void library.usingDurably(
          context,
          holdfast.lock('it'),
          (_, context) =>
            context.step(() => {
              reject(new Error('another branch has failed'));
              return work();
            }),
          HOUR,
        );
      });
    });
    expect(error).toBe('another branch has failed');
    expect([await wasHeld, (await lock.explain()).holders]).toEqual([true, []]);
  });

  test('frees the locks of a map in which one item fails', async () => {
    const { run, lock } = open(library);
    const { result } = await run(async (holdfast, context) => {
      const batch = await context.map(['it', 'other'], (child, name) =>
        library.usingDurably(
          child,
          holdfast.lock(name),
          (_, context) => (name === 'it' ? context.wait({ hours: 1 }) : fail(context)),
          HOUR,
        ),
      );
      return batch.status;
    });
    expect([result, (await lock.explain()).holders]).toEqual(['FAILED', []]);
  });

  guarantee(
    'is not one that suspends',
    { without: 'durable-block-freed-at-a-suspension' },
    async (library) => {
      const { result } = await open(library).block((_, context) =>
        context.wait({ minutes: 1 }).then(() => 'done'),
      );
      return result === 'done';
    },
  );
});

test('a finished block is replayed as it ended if the SDK keeps its children', async () => {
  const library = await loadLibrary();
  const work: Execution['work'] = async (holdfast, context) => {
    const value = await library.usingDurably(
      context,
      holdfast.lock('it'),
      (_, context) => context.wait({ minutes: 1 }).then(() => 'done'),
      HOUR,
    );
    await context.wait({ hours: 2 });
    return value;
  };
  const config = { pluginsConfig: { childOperationsDepth: Infinity } };
  expect((await open(library).run(work, { config })).result).toBe('done');
});
