import { expect, test } from 'vitest';
import { invocationsOf } from '../../../../lib/core/lambda/invocations.ts';
import type { InvocationContext } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { loadUnusedLibrary } from '../../../mutation/load.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

const codeOf = (error: unknown) => (error as { readonly code?: string }).code;

guarantee(
  'a renewal just before the deadline is not repeated in a loop',
  { without: 'renewal-spins-at-the-deadline' },
  async (library) => {
    captureWarnings();
    let writes = 0;
    const table = new library.VirtualTable();
    const work = { leaseMs: 3_000 };
    const fn = table.function(
      'fn',
      ({ holdfast, sleep }) =>
        holdfast.handler(() => holdfast.lock('it').using(() => sleep(5_000), work)),
      { timeoutMs: 1_000 },
    );
    fn.network.onEvery({ kind: 'drop' }, ({ operation, request }) => {
      const isBind = operation === 'write' && JSON.stringify(request).includes('"bound"');
      if (isBind) writes += 1;
      // Virtual time would never get past the loop.
      if (writes > 100) fn.kill();
      return isBind;
    });
    await table.clock.run(fn.invoke({}).catch(() => undefined));
    return writes === 1;
  },
);

for (const [whose, startMs] of [
  ['its own', 0],
  ['an earlier', 150],
] as const) {
  guarantee(
    `a call that follows work of ${whose} invocation, as the wrapper returns, fails with closed`,
    { without: 'call-slips-past-the-wrapper' },
    async (library) => {
      const table = new library.VirtualTable();
      let outcome: unknown;
      const fn = table.function('fn', ({ holdfast, sleep }) => {
        const oneAfterAnother = async () => {
          await sleep(startMs);
          await holdfast.lock('first').using(() => sleep(200));
          // Stands for the layers of a program, each of which takes a few microtasks.
          for (let layer = 0; layer < 50; layer += 1) await undefined;
          await holdfast.lock('second').using(() => undefined, { leaseMs: 60_000 });
        };
        return holdfast.handler((isFirst: boolean) => {
          if (isFirst) oneAfterAnother().catch((error: unknown) => (outcome = codeOf(error)));
          return sleep(100);
        });
      });
      await table.clock.run(fn.invoke(true));
      if (startMs > 0) await table.clock.run(fn.invoke(false));
      return outcome === 'closed';
    },
  );
}

guarantee(
  'a search for a slot that was frozen takes none in the next invocation',
  { without: 'slot-taken-after-a-freeze' },
  async (library) => {
    const table = new library.VirtualTable();
    let outcome: unknown;
    const fn = table.function('fn', ({ holdfast, sleep }) =>
      holdfast.handler(async (isFirst: boolean) => {
        if (!isFirst) return sleep(500);
        const taking = library.slots(holdfast, 'workers', { size: 1 }).acquire();
        void taking.then(() => 'taken', codeOf).then((result) => (outcome = result));
      }),
    );
    await table.clock.run(fn.invoke(true));
    await table.clock.run(fn.invoke(false));
    return outcome === 'closed';
  },
);

guarantee(
  'a callback that gets its hold just as an overlapping handler throws is not told to stop',
  { without: 'grant-taken-for-forgotten' },
  async (library) => {
    const outcomes = new Set<unknown>();
    for (let microtasks = 0; microtasks < 20; microtasks += 1) {
      const table = new library.VirtualTable();
      const fn = table.function(
        'fn',
        ({ holdfast, sleep }) =>
          holdfast.handler(async () => {
            const lock = holdfast.lock('it');
            const first = await lock.acquire();
            const second = lock.using(({ signal }) => sleep(50).then(() => signal.aborted));
            void second.catch(codeOf).then((outcome) => outcomes.add(outcome));
            void first.release();
            for (let count = 0; count < microtasks; count += 1) await undefined;
            throw new Error('bad record');
          }),
        { concurrency: 8 },
      );
      await table.clock.run(fn.invoke({}).catch(() => undefined));
      await table.clock.advance(200);
    }
    return [...outcomes].join() === 'false';
  },
);

guarantee(
  'an invocation that is over does not keep its event in memory',
  { without: 'event-kept' },
  async (library) => {
    const table = new library.VirtualTable();
    const invocations: ({ readonly event: unknown } | undefined)[] = [];
    const fn = table.function('fn', ({ holdfast }) =>
      holdfast.handler(() =>
        holdfast
          .lock('it')
          .using(({ grant }) => invocations.push(invocationsOf(grant.row.runtime).invocation)),
      ),
    );
    await table.clock.run(fn.invoke({ body: 'large' }));
    expect(invocations[0]).toBeDefined();
    return invocations[0]?.event === undefined;
  },
);

guarantee(
  'a second beginInvocation() of one invocation leaves its holds alone',
  { without: 'repeated-begin-ends-the-holds' },
  async (library) => {
    const table = new library.VirtualTable();
    const fn = table.function('fn', ({ holdfast }) => async (_: unknown, context) => {
      holdfast.beginInvocation(context);
      const work = () => holdfast.beginInvocation(context);
      return holdfast
        .lock('it')
        .using(work)
        .then(() => 'done', codeOf);
    });
    return (await table.clock.run(fn.invoke({}))) === 'done';
  },
);

guarantee(
  'a slot stays under its function when a sibling throws in the handler',
  { without: 'exit-releases-under-work' },
  async (library) => {
    const table = new library.VirtualTable();
    let isHeld = false;
    const fn = table.function('fn', ({ holdfast, sleep }) =>
      holdfast.handler(() => {
        const workers = library.slots(holdfast, 'workers', { size: 1 });
        const work = async ({ number }: { readonly number: number }) => {
          await sleep(2_000);
          isHeld = (await workers.holders())[0]?.number === number;
        };
        return Promise.all([
          workers.using(work),
          sleep(100).then(() => Promise.reject(new Error('no'))),
        ]);
      }),
    );
    await table.clock.run(fn.invoke({}).catch(() => undefined));
    return isHeld;
  },
);

guarantee(
  'the context of an earlier invocation does not shorten the leases of a later one',
  { without: 'repeated-begin-ends-the-holds' },
  async (library) => {
    const table = new library.VirtualTable();
    const contexts: InvocationContext[] = [];
    const fn = table.function(
      'fn',
      ({ holdfast }) =>
        async (_: unknown, context) => {
          contexts.push(context);
          for (const each of contexts.toReversed()) holdfast.beginInvocation(each);
          return holdfast.lock('it').using((hold) => hold.remainingMs());
        },
      { timeoutMs: 30_000 },
    );
    await table.clock.run(fn.invoke({}));
    await table.clock.advance(25_000);
    return (await table.clock.run(fn.invoke({}))) > 29_000;
  },
);

test('a wrapped handler warns after beginInvocation(), and leaves the invocation in place', async () => {
  const library = await loadUnusedLibrary();
  const warnings = captureWarnings();
  const table = new library.VirtualTable();
  const fn = table.function('fn', ({ holdfast }) => async (event: unknown, context) => {
    holdfast.beginInvocation(context);
    await holdfast.handler(async () => undefined)(event, context);
    return holdfast.lock('it').using(() => 'done');
  });
  expect(await table.clock.run(fn.invoke({}))).toBe('done');
  expect(warnings).toContainEqual(expect.stringContaining('wrap the outermost handler'));
});

guarantee(
  'a wrapped handler that is called with the running context leaves the work beside it alone',
  { without: 'wrapped-helper-takes-over' },
  async (library) => {
    captureWarnings();
    const table = new library.VirtualTable();
    const fn = table.function('fn', ({ holdfast, sleep }) => async (event: unknown, context) => {
      holdfast.beginInvocation(context);
      const route = holdfast.handler(() => sleep(100));
      const work = ({ signal }: { readonly signal: AbortSignal }) =>
        sleep(500).then(() => signal.throwIfAborted());
      const use = () => holdfast.lock('it').using(work);
      return Promise.all([route(event, context), use()])
        .then(use)
        .then(() => 'done', codeOf);
    });
    return (await table.clock.run(fn.invoke({}))) === 'done';
  },
);

guarantee(
  "without the wrapper, a task that runs in another invocation's context has a lease for its own",
  { without: 'shared-task-gets-the-first-deadline' },
  async (library) => {
    const table = new library.VirtualTable();
    const tasks: (() => Promise<unknown>)[] = [];
    let leaseMs = 0;
    const fn = table.function(
      'fn',
      ({ holdfast, sleep }) =>
        async ({ isWorker }: { readonly isWorker: boolean }, context) => {
          holdfast.beginInvocation(context);
          const task = () => holdfast.lock('it').using((hold) => (leaseMs = hold.remainingMs()));
          if (!isWorker) tasks.push(task);
          await sleep(isWorker ? 27_000 : 10_000);
          if (isWorker) await tasks.pop()?.();
        },
      { timeoutMs: 30_000, concurrency: 4 },
    );
    const first = fn.invoke({ isWorker: true });
    await table.clock.advance(26_000);
    await table.clock.run(Promise.all([first, fn.invoke({ isWorker: false })]));
    return leaseMs > 28_000;
  },
);

guarantee(
  'a hold that an inner callback has returned stays under the outer one',
  { without: 'returned-hold-taken-for-forgotten' },
  async (library) => {
    const table = new library.VirtualTable();
    let isHeld = false;
    const fn = table.function('fn', ({ holdfast, sleep }) =>
      holdfast.handler(() => {
        const lock = holdfast.lock('it');
        const work = async () => {
          const hold = await holdfast.lock('guard').using(() => lock.acquire());
          await sleep(2_000);
          isHeld = hold.remainingMs() > 0;
          await hold.release();
        };
        const failing = sleep(500).then(() => Promise.reject(new Error('no')));
        return Promise.all([holdfast.lock('outer').using(work), failing]);
      }),
    );
    await table.clock.run(fn.invoke({}).catch(() => undefined));
    return isHeld;
  },
);
